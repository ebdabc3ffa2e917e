import { type EdgeRequest, type EngineEdges, unknownCaSigner } from '@lockstep/contract/engine-edges';
import type { Call, Route } from '@lockstep/contract/engine';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { listKeyIdentifiers } from '@lockstep/x509/key-identifiers';
import { isIssuedBy, parseCertificate } from '@lockstep/x509/parse-certificate';
import { findIssuerById, type ParsedIssuer } from './issuers/load-issuer.ts';
import { issuerPrefix } from './keys.ts';
import { getAcmeConfig } from './acme/acme-config.ts';
import { accountPrefix } from './acme/keys.ts';
import { acmeAccountCodec } from './facts.generated.ts';

/** The settings with which a client can obtain certificates without one of the issuing routes. */
const settingsPaths = ['config/acme', 'delegations/+'];
const acmeOrder: EdgeRequest = {
  kind: 'can-issue',
  path: 'acme/new-order',
  action: 'order a certificate for',
  isPublic: true,
};

/** Each issuing route leads to the logins that trust one of the mount's issuers, or a CA above it. */
export function declareEdges(routes: readonly Pick<Route<never>, 'path' | 'issues'>[]): EngineEdges {
  const paths = routes.flatMap(({ path, issues }) => (issues === undefined ? [] : path.replaceAll(/:\w+/g, '+')));
  const requests = [...paths, ...settingsPaths].map(
    (path): EdgeRequest => ({ kind: 'can-issue', path, action: 'issue a certificate for' }),
  );
  return {
    listIssuances: async ({ state }) => {
      const signers = new Set<string>();
      for await (const key of scanKeys(state, issuerPrefix)) {
        const issuer = findIssuerById(state, key.slice(issuerPrefix.length));
        // Anyone can import the certificate of a CA.
        if (issuer === undefined || issuer.record.keyId === '') continue;
        for (const { der } of issuer.chain) for (const id of listKeyIdentifiers(der)) signers.add(id);
        if (!hasProvenRoot(issuer)) signers.add(unknownCaSigner);
      }
      return [
        {
          signers: [...signers],
          requests: requests.concat((await acceptsUnboundAccounts(state)) ? acmeOrder : []),
        },
      ];
    },
  };
}

/** Reports whether an issuer or its parent is self-signed. Whoever can edit or import issuers chooses the rest of the chain. */
function hasProvenRoot({ certificate, chain }: ParsedIssuer): boolean {
  const roots = chain.filter(({ isRoot }) => isRoot).map(({ der }) => parseCertificate(der, 'issuer'));
  return [certificate, ...roots].some(
    (root) => isIssuedBy(certificate, root) && (root === certificate || isIssuedBy(root, root)),
  );
}

/** Under `new-account-required`, an earlier account without a binding can still order certificates. */
async function acceptsUnboundAccounts(state: Call['state']): Promise<boolean> {
  const { isEnabled, eabPolicy } = getAcmeConfig(state);
  if (!isEnabled || eabPolicy === 'always-required') return false;
  if (eabPolicy === 'not-required') return true;
  for await (const key of scanKeys(state, accountPrefix)) {
    const stored = state.get(key);
    const account = stored && acmeAccountCodec.decode(stored);
    if (account?.binding === '' && account.status === 'valid') return true;
  }
  return false;
}
