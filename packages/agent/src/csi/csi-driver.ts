import { rm } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { Server, ServerCredentials } from '@grpc/grpc-js';
import { serveMetrics } from '../daemon/metrics.ts';
import { type AddMethod, serveUnary } from '../grpc-methods.ts';
import { listenInDirectory } from '../listen-in-directory.ts';
import { acceptAnyAuthority } from '../socket/accept-any-authority.ts';
import { type AgentContextOptions, openAgentContext } from '../workload/context.ts';
import { csi, mountGroupCapability, registration } from './messages.ts';
import { NodeVolumes } from './node-volumes.ts';
import { parseSpiffeRole } from './volume-attributes.ts';
import type { DriverSettings } from './volume-request.ts';

export interface CsiDriverOptions extends DriverSettings {
  readonly nodeName: string;
  readonly version: string;
  /** If set, the agent's metrics are served on this port of every IPv4 address. */
  readonly metricsPort: number | undefined;
}

export interface CsiDriver {
  /** Unregisters the driver. Its volumes stay mounted, and the next process continues with them. */
  readonly close: () => Promise<void>;
}

/**
 * Starts the node plugin of a CSI driver for inline volumes. One socket in the kubelet's `plugins_registry` serves both
 * the registration and the CSI calls. The process must run as root, and its mounts must propagate to the kubelet.
 */
export async function startCsiDriver(options: AgentContextOptions, settings: CsiDriverOptions): Promise<CsiDriver> {
  const { name, nodeName, version, kubeletDirectory, metricsPort } = settings;
  if (settings.spiffe !== undefined) parseSpiffeRole(settings.spiffe);
  const context = openAgentContext({ ...options, epochDirectories: [join(kubeletDirectory, 'plugins', name)] });
  const volumes = new NodeVolumes(context, settings);
  const server = new Server({ 'grpc.enable_channelz': 0 });
  const add: AddMethod = (method, handler) => server.addService({ method }, { method: handler });
  serveUnary(add, registration.getInfo, () => ({ type: 'CSIPlugin', name, supportedVersions: ['1.0.0'] }));
  serveUnary(add, registration.notifyStatus, ({ isRegistered, error }) => {
    if (isRegistered) context.log('info', 'the kubelet registered the driver');
    else context.log('warn', `the kubelet cannot register the driver, and will retry: ${error}`);
    return {};
  });
  serveUnary(add, csi.getPluginInfo, () => ({ name, version }));
  serveUnary(add, csi.getNodeInfo, () => ({ nodeId: nodeName }));
  serveUnary(add, csi.getNodeCapabilities, () => ({ capabilities: [mountGroupCapability] }));
  for (const method of [csi.getPluginCapabilities, csi.probe]) serveUnary(add, method, () => ({}));
  serveUnary(add, csi.publish, (request) => volumes.publish(request).then(() => ({})));
  serveUnary(add, csi.unpublish, ({ targetPath }) => volumes.unpublish(targetPath).then(() => ({})));

  const injector = server.createConnectionInjector(ServerCredentials.createInsecure());
  const listener = createServer((connection) => injector.injectConnection(acceptAnyAuthority(connection)));
  listener.on('error', (error) => context.log('warn', `the driver's socket failed: ${error.message}`));
  const socket = { directory: join(kubeletDirectory, 'plugins_registry'), name: `${name}.sock`, mode: 0o600 };
  const close = async (): Promise<void> => {
    closeMetrics?.();
    server.forceShutdown();
    await volumes.close();
    context.client.close();
  };
  let closeMetrics: (() => void) | undefined;
  try {
    if (metricsPort !== undefined)
      closeMetrics = await serveMetrics({ host: '0.0.0.0', port: metricsPort }, () => volumes.status());
    const stopListening = await listenInDirectory(listener, socket);
    return {
      close: async () => {
        await rm(join(socket.directory, socket.name), { force: true });
        await stopListening();
        await close();
      },
    };
  } catch (error) {
    await close();
    throw error;
  }
}
