import type { Call } from '@lockstep/contract/engine';
import {
  type EdgeRequest,
  type EngineEdges,
  identifyIssuerUrl,
  identifyFederation,
  identifyKey,
  publishedIssuerSigner,
  type Issuance,
} from '@lockstep/contract/engine-edges';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { parseBundle } from '@lockstep/spiffe/bundle';
import { spiffeScheme } from '@lockstep/spiffe/spiffe-id';
import { listKeyIdentifiers } from '@lockstep/x509/key-identifiers';
import { getIssuerUrl } from './config.ts';
import { findTrustBundle } from './federation.ts';
import { federationPrefix, rolePrefix } from './keys.ts';
import { isWorkloadPlaceholder, listPlaceholders, replacePlaceholders } from './placeholders.ts';
import { findConfig, requireIssuers } from './records.ts';
import { findRole } from './roles.ts';
import type { ParsedRole } from './workload-names.ts';

export const edges: EngineEdges = { listIssuances };

const roleWrite: EdgeRequest = {
  kind: 'can-redefine',
  path: 'role/+',
  action: 'write a SPIFFE role for',
  condition: 'it can also mint with that role',
};

const configWrite: EdgeRequest = {
  kind: 'can-redefine',
  path: 'config',
  action: 'change the SPIFFE authority of',
  condition: 'it can issue from the new parent, and the login follows the bundle',
  fields: ['parent'],
};

async function listIssuances(call: Call): Promise<readonly Issuance[]> {
  const config = findConfig(call.state);
  const bundle = config && (await findTrustBundle(call, config.trustDomain));
  if (config === undefined || bundle === undefined) return [];
  const { roots, jwtKeys } = parseBundle(bundle, 'bundle');
  const urls = [getIssuerUrl(call, config), call.namespace.path + call.mount.path];
  const issuers = requireIssuers(call.state);
  const parents = [...issuers.active.chain, ...issuers.parentRoots];
  const byRoute = {
    mintjwt: [...jwtKeys.flatMap(({ key }) => identifyKey(key)), ...urls.map(identifyIssuerUrl), publishedIssuerSigner],
    mintx509: [...roots.map(({ certificate }) => certificate.der), ...parents].flatMap(listKeyIdentifiers),
  };
  const issuances: Issuance[] = [];
  for await (const key of scanKeys(call.state, rolePrefix)) {
    const role = findRole(call.state, key.slice(rolePrefix.length));
    if (role === undefined) continue;
    const spiffeIds = listIdPatterns(role, config.trustDomain);
    const isFixed = [role.template, ...role.dnsNames].flatMap(listPlaceholders).every(isWorkloadPlaceholder);
    const condition = isFixed ? undefined : "its identity fits the SPIFFE role's template";
    for (const [route, signers] of Object.entries(byRoute)) {
      const path = `role/${role.name}/${route}`;
      issuances.push({
        signers,
        spiffeIds,
        requests: [{ kind: 'can-issue', path, action: 'mint an SVID for', condition }],
      });
    }
  }
  for await (const key of scanKeys(call.state, federationPrefix)) {
    const domain = key.slice(federationPrefix.length);
    issuances.push({
      signers: [identifyFederation(call, call.mount.path, domain)],
      hasStaticKeys: true,
      requests: [{ kind: 'can-redefine', path: `federation/${domain}`, action: 'replace the trust bundle of' }],
    });
  }
  return [...issuances, { signers: Object.values(byRoute).flat(), requests: [roleWrite, configWrite] }];
}

/** Lists the SPIFFE IDs of a role. A segment that depends on the caller or on a glob becomes `+`. */
function listIdPatterns({ claims: { subject }, ...role }: ParsedRole, trustDomain: string): readonly string[] {
  const template = subject.startsWith(spiffeScheme)
    ? subject
    : `${spiffeScheme}${trustDomain}/${subject.replace(/^\//, '')}`;
  return (role.allowedWorkloads.length === 0 ? [''] : role.allowedWorkloads).map((workload) => {
    const given = workload.split('/');
    const values = given.length === role.workloadPlaceholders.length ? given : [];
    return replacePlaceholders(template, (name) => values[role.workloadPlaceholders.indexOf(name)] ?? '*')
      .split('/')
      .map((segment) => (segment.includes('*') ? '+' : segment))
      .join('/');
  });
}
