import type { Call } from '@lockstep/contract/engine';
import type { Config } from './facts.generated.ts';

/**
 * Returns the `iss` claim, which is also the base URL of OIDC discovery.
 * A configured URL with a path replaces `/v1` and the namespace, so that a proxy can publish the documents elsewhere.
 */
export function getIssuerUrl({ namespace, mount }: Pick<Call, 'namespace' | 'mount'>, config: Config): string {
  const base = (config.jwtIssuerUrl || config.defaultIssuerUrl).replace(/\/$/, '');
  const hasPath = base.split('/').length > 3;
  return `${base}/${hasPath ? '' : `v1/${namespace.path}`}${mount.path.slice(0, -1)}`;
}
