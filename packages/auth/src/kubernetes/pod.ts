import type { NodeEnvironment } from '@lockstep/contract/node-environment';
import type { KubernetesConfig } from './facts.generated.ts';
import { getLocalApiServerUrl, readPodFile } from '@lockstep/net/kubernetes-pod';

/** A mount's connection to its API server. A field is undefined if neither the mount nor the pod provides it. */
export interface ApiServerConnection {
  readonly url: string | undefined;
  readonly ca: string | undefined;
  readonly token: string | undefined;
  /** True if this node has a service account token but does not send it, because the API server is not trusted. */
  readonly isPodTokenWithheld: boolean;
}

const inClusterUrls: readonly string[] = [
  'https://kubernetes',
  'https://kubernetes.default',
  'https://kubernetes.default.svc',
  'https://kubernetes.default.svc.cluster.local',
];

/**
 * Resolves the API server connection, taking missing settings from this node's pod.
 *
 * A mount administrator must not be able to steal the pod's token. The token is therefore sent only to:
 * - the pod's own API server, verified with the pod's CA
 * - the HTTPS URLs in `pod_token_hosts`
 *
 * @param environment - Undefined outside the root namespace, where nothing is taken from the pod.
 */
export async function resolveApiServerConnection(
  environment: NodeEnvironment | undefined,
  config: KubernetesConfig,
): Promise<ApiServerConnection> {
  if (environment === undefined)
    return {
      url: toApiServerUrl(config.host) || undefined,
      ca: config.caCertificate || undefined,
      token: config.reviewerToken || undefined,
      isPodTokenWithheld: false,
    };
  const [podCa, podToken] = config.ignoresPod
    ? []
    : await Promise.all(['ca.crt', 'token'].map((name) => readPodFile(environment, name)));
  const ownUrl = getLocalApiServerUrl(environment);
  const url = config.host === '' ? ownUrl : toApiServerUrl(config.host);
  const ca = config.caCertificate === '' ? podCa : config.caCertificate;
  const connection = { url, ca, token: undefined, isPodTokenWithheld: false };
  if (config.reviewerToken !== '') return { ...connection, token: config.reviewerToken };
  if (podToken === undefined || url === undefined) return connection;
  if (isListed(url, environment['pod_token_hosts']?.split(',') ?? [])) return { ...connection, token: podToken };
  if (podCa !== undefined && isListed(url, [ownUrl ?? '', ...inClusterUrls]))
    return { ...connection, ca: podCa, token: podToken };
  return { ...connection, isPodTokenWithheld: true };
}

/** Returns the URL for `kubernetes_host`, without a final slash. A host or `host:port` uses HTTPS. */
export function toApiServerUrl(address: string): string {
  const host = address.replace(/(?<!\/)\/+$/, '');
  return /^(?:[\w.-]+|\[[\da-f:]+\])(?::\d+)?$/i.test(host) ? `https://${host}` : host;
}

/**
 * Reports whether `url` is an HTTPS URL in `allowed`. Whole URLs are compared, because an added path or query could
 * send the pod's token to another endpoint.
 */
function isListed(url: string, allowed: readonly string[]): boolean {
  const normalize = (text: string): string => URL.parse(text)?.href.replace(/\/$/, '') ?? '';
  const target = normalize(url);
  return target.startsWith('https://') && allowed.map(normalize).includes(target);
}
