// A real kubelet with a container runtime that runs nothing. The kubelet mounts a pod's volumes before it asks for a
// sandbox.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Server, ServerCredentials } from '@grpc/grpc-js';
import { type AddMethod, defineMethod, serveUnary } from '@lockstep/agent/grpc-methods';
import { bool, type Codec, embed, message, repeatedEmbed, text } from '@lockstep/contract/wire';
import type { ControlPlane } from '../kubernetes/control-plane.fixture.ts';
import { findIsolationGap } from './isolation.fixture.ts';

export const nodeName = 'node';
const runtimeSocket = 'unix:///run/runtime.sock';

const configuration = {
  apiVersion: 'kubelet.config.k8s.io/v1beta1',
  kind: 'KubeletConfiguration',
  containerRuntimeEndpoint: runtimeSocket,
  volumePluginDir: '/var/lib/kubelet/volume-plugins',
  authentication: { webhook: { enabled: false } },
  authorization: { mode: 'AlwaysAllow' },
  cgroupsPerQOS: false,
  enforceNodeAllocatable: [],
  enableServer: false,
  failSwapOn: false,
  healthzPort: 0,
  localStorageCapacityIsolation: false,
  makeIPTablesUtilChains: false,
  resolvConf: '',
  syncFrequency: '10s',
};

/**
 * Starts the kubelet, which stops with the control plane, and waits until it has registered its node.
 *
 * @returns A function that stops the runtime.
 */
export async function startKubelet(plane: ControlPlane): Promise<() => void> {
  assert.equal(findIsolationGap(), undefined);
  const runtime = await startRuntime();
  writeFileSync(join(plane.directory, 'kubelet.json'), JSON.stringify(configuration));
  plane.spawn('kubelet', [
    '--config=kubelet.json',
    `--kubeconfig=${plane.kubeconfig}`,
    `--hostname-override=${nodeName}`,
  ]);
  await plane.waitFor('the node', () => plane.request('GET', `/api/v1/nodes/${nodeName}`).then(Boolean, () => false));
  return () => runtime.forceShutdown();
}

/** Serves the calls of the Container Runtime Interface that a kubelet needs to start. */
async function startRuntime(): Promise<Server> {
  const server = new Server();
  const add: AddMethod = (method, handler) => server.addService({ method }, { method: handler });
  const empty = message({});
  const reply = <T>(name: string, codec: Codec<T>, response: T): void =>
    serveUnary(add, defineMethod(`/runtime.v1.${name}`, empty, codec), () => response);
  const version = message({ version: text(1), name: text(2), runtimeVersion: text(3), apiVersion: text(4) });
  reply('RuntimeService/Version', version, {
    version: '0.1.0',
    name: 'none',
    runtimeVersion: '1.0.0',
    apiVersion: 'v1',
  });
  const status = message({ conditions: repeatedEmbed(1, message({ type: text(1), isMet: bool(2) })) });
  const conditions = ['RuntimeReady', 'NetworkReady'].map((type) => ({ type, isMet: true }));
  reply('RuntimeService/Status', message({ status: embed(1, status) }), { status: { conditions } });
  const usage = message({ id: embed(2, message({ mountPoint: text(1) })), usedBytes: embed(3, empty) });
  const fileSystems = message({ images: repeatedEmbed(1, usage), containers: repeatedEmbed(2, usage) });
  const usages = [{ id: { mountPoint: '/var/lib' }, usedBytes: {} }];
  reply('ImageService/ImageFsInfo', fileSystems, { images: usages, containers: usages });
  reply('ImageService/ListImages', empty, {});
  for (const name of ['PodSandbox', 'Containers', 'PodSandboxStats', 'ContainerStats'])
    reply(`RuntimeService/List${name}`, empty, {});
  await promisify(server.bindAsync.bind(server))(runtimeSocket, ServerCredentials.createInsecure());
  return server;
}
