import { statfs } from 'node:fs/promises';
import { cpus, freemem, hostname, machine, platform, release, totalmem, uptime } from 'node:os';
import type { Reply } from '@lockstep/contract/engine';
import type { JsonObject } from '@lockstep/contract/json';
import { systemLeaseTtlSeconds } from '@lockstep/engine-system/limits';
import type { ListenerConfig } from '../config/config.ts';
import { getClusterName, type NodeContext } from '../node-context.ts';

/** Serves `sys/host-info` with the Vault fields that Node.js can measure. */
export async function handleHostInfo(node: NodeContext): Promise<Reply> {
  const nowMs = node.wallMs();
  const processors = cpus();
  const total = totalmem();
  const available = freemem();
  const data = {
    timestamp: new Date(nowMs).toISOString(),
    cpu: processors.map(({ model, speed }, cpu) => ({ cpu, modelName: model, mhz: speed })),
    cpu_times: processors.map(({ times }, cpu) => ({
      cpu: `cpu${cpu}`,
      user: times.user / 1000,
      system: times.sys / 1000,
      idle: times.idle / 1000,
      nice: times.nice / 1000,
      irq: times.irq / 1000,
    })),
    disk: [await getDiskUsage(node.config.dataDirectory)],
    host: {
      hostname: hostname(),
      uptime: Math.floor(uptime()),
      bootTime: Math.floor(nowMs / 1000 - uptime()),
      os: platform(),
      kernelVersion: release(),
      kernelArch: machine(),
    },
    memory: { total, available, used: total - available, usedPercent: (100 * (total - available)) / total },
  };
  return { data };
}

async function getDiskUsage(path: string): Promise<JsonObject> {
  const { bsize, blocks, bfree, bavail } = await statfs(path);
  const used = (blocks - bfree) * bsize;
  const free = bavail * bsize;
  return { path, total: blocks * bsize, free, used, usedPercent: (100 * used) / (used + free) };
}

/**
 * Serves `sys/config/state/sanitized`. Values are selected explicitly, so a secret added to the configuration cannot
 * leak here.
 */
export function handleSanitizedConfig(node: NodeContext): Reply {
  const { config } = node;
  const self = node.consensus.status().members.find((member) => member.node === config.node.id);
  const apiAddress = self?.apiAddress ?? '';
  const clusterAddress = self === undefined ? '' : `https://${self.peerAddress}`;
  const seals = config.seals.length === 0 ? ['shamir'] : config.seals.map(({ type }) => type);
  const data = {
    api_addr: apiAddress,
    cluster_addr: clusterAddress,
    cluster_name: getClusterName(node),
    default_lease_ttl: systemLeaseTtlSeconds,
    max_lease_ttl: systemLeaseTtlSeconds,
    enable_ui: config.hasConsole,
    listeners: [formatListener('tcp', config.http), formatListener('grpc', config.grpc)],
    log_format: node.log.format,
    log_level: node.log.levels.configured,
    plugin_directory: config.pluginDirectory ?? '',
    raw_storage_endpoint: false,
    seals: seals.map((type) => ({ type, disabled: false })),
    storage: { type: 'raft', cluster_addr: clusterAddress, redirect_addr: apiAddress, disable_clustering: false },
  };
  return { data };
}

function formatListener(type: string, { host, port, tls }: ListenerConfig): JsonObject {
  return {
    type,
    config: { address: `${host.includes(':') ? `[${host}]` : host}:${port}`, tls_disable: tls === undefined },
  };
}
