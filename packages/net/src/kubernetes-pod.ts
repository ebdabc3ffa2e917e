import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { NodeEnvironment } from '@lockstep/contract/node-environment';

/** Returns the URL of the pod's own API server, or undefined outside a pod. */
export function getLocalApiServerUrl(environment: NodeEnvironment): string | undefined {
  const address = environment['KUBERNETES_SERVICE_HOST'];
  const port = environment['KUBERNETES_SERVICE_PORT'] ?? '443';
  return address === undefined ? undefined : `https://${address.includes(':') ? `[${address}]` : address}:${port}`;
}

/** Reads a service account file. The content is not cached, because Kubernetes rotates the token. */
export async function readPodFile(environment: NodeEnvironment, name: string): Promise<string | undefined> {
  const folder = environment['LOCKSTEP_POD_FILES'] ?? '/var/run/secrets/kubernetes.io/serviceaccount';
  const text = (await readFile(join(folder, name), 'utf8').catch(() => '')).trim();
  return text === '' ? undefined : text;
}
