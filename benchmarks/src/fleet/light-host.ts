import type { X509Certificate } from 'node:crypto';
import { generateSvidKey } from '@lockstep/agent/certificates/svid-minter';
import { Agent } from '@lockstep/agent/daemon/agent';
import { openAgentContext } from '@lockstep/agent/workload/context';
import { localMachine, type Machine } from '@lockstep/agent/workload/machine';
import type { ClientOptions } from '@lockstep/client/client';
import { type AgentLogin, buildAgentConfig } from './enrolled-agent.ts';
import { LightWorkload } from './light-workload.ts';
import { type FleetHost, HostRecord } from './service-record.ts';

/** What the light hosts of a process share. */
export interface LightMachine extends Machine {
  /** Each request waits for `until`. The subscriptions continue. */
  readonly hold: { until: Promise<void> | undefined };
}

/**
 * Starts the agent of an enrolled host without its keys, files and sockets. Its requests, deadlines and retries are
 * those of `lockstep agent`.
 *
 * @param folder - An empty folder, which stays empty.
 */
export function startLightHost(
  connection: ClientOptions,
  login: AgentLogin,
  folder: string,
  shared: LightMachine,
): FleetHost {
  const record = new HostRecord(login.services);
  const config = buildAgentConfig(folder, login);
  const { refreshIntervalMs } = config;
  const environment = { connection, now: Date.now, log: record.log, hostName: login.name };
  const context = openAgentContext({
    ...environment,
    refreshIntervalMs,
    machine: shared,
    startServiceWorkload: (agentContext, options) =>
      new LightWorkload(agentContext, options, record.getService(options.name)),
  });
  const request: typeof context.client.request = async (...parts) => {
    await shared.hold.until;
    return await context.client.request(...parts);
  };
  const held = { ...context, client: { ...context.client, request } };
  return { record, agent: new Agent(held, config, 'bench', async () => context.client.close()) };
}

/** The services of a host get different keys, in case a node caches the keys that it has parsed. */
const keyCount = 256;

export function createLightMachine(): LightMachine {
  const keys = Array.from({ length: keyCount }, generateSvidKey);
  let usedKeys = 0;
  const chainsByIssuer = new Map<string, readonly X509Certificate[]>();
  return {
    hold: { until: undefined },
    openStateFile: () => ({ read: () => undefined, write: () => Promise.resolve(), remove: () => Promise.resolve() }),
    generateSvidKey: () => keys[usedKeys++ % keyCount] ?? generateSvidKey(),
    // The agent parses a chain to find its root, which is the same for all SVIDs of an issuer.
    parseChain: (pem) => {
      const issuer = readAuthorityKeyId(pem);
      const chain = chainsByIssuer.get(issuer) ?? localMachine.parseChain(pem);
      chainsByIssuer.set(issuer, chain);
      return chain;
    },
  };
}

/** In DER, the extension's OID and the headers before a key identifier of 20 bytes (RFC 5280, section 4.2.1.1). */
const authorityKeyIdPrefix = Buffer.from('0603551d23041830168014', 'hex');

function readAuthorityKeyId(chainPem: string): string {
  const leaf = Buffer.from(chainPem.split('-----')[2] ?? '', 'base64');
  const start = leaf.indexOf(authorityKeyIdPrefix);
  if (start < 0) throw new Error('the SVID has no authority key identifier');
  return leaf.toString('hex', start, start + authorityKeyIdPrefix.length + 20);
}
