import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { listField, textField, type FieldValues } from '@lockstep/contract/fields';
import { findSignatureAlgorithmByName } from '@lockstep/x509/sign-der';
import { type IssuerPathParams, withIssuerRef } from '../certificates/issue-fields.ts';
import { caChainLengthMax } from '../limits.ts';
import { type Issuer, issuerCodec, type PkiFact, storedUrlsCodec } from '../facts.generated.ts';
import { mergeUrls, urlTemplatingField, urlFields } from '../settings/urls.ts';
import { loadIssuersAndKeys, buildIssuerChain } from './issuer-chains.ts';
import { requireUnusedIssuerName } from './ca-certificate.ts';
import { findIssuer, parseIssuerRecord, requireIssuer } from './load-issuer.ts';
import { formatIssuer } from './read-issuers.ts';

export type IssuerUpdate = FieldValues<typeof issuerUpdateFields>;
export const issuerUpdateFields = {
  ...urlFields,
  issuer_name: textField({ max: 128, description: 'a name for the issuer' }),
  leaf_not_after_behavior: textField({
    oneOf: ['err', 'truncate', 'permit'],
    refusesEmpty: true,
    description: 'behavior if a certificate would outlive the issuer',
  }),
  usage: listField({ description: 'read-only, issuing-certificates, crl-signing, ocsp-signing' }),
  manual_chain: listField({
    description: 'issuers of the chain, starting with this one (or "self"); empty builds the chain automatically',
  }),
  revocation_signature_algorithm: textField({
    max: 64,
    description:
      'signature algorithm for CRLs and OCSP responses, such as SHA256WithRSAPSS; empty uses the default for the key',
  }),
  enable_aia_url_templating: urlTemplatingField,
};

const usages: readonly string[] = ['read-only', 'issuing-certificates', 'crl-signing', 'ocsp-signing'];

type Settings = Usage &
  Pick<Issuer, 'name' | 'leafNotAfterBehavior' | 'urls' | 'manualChain' | 'revocationSignatureAlgorithm'>;
const defaults: Settings = { ...issuerCodec.initial, leafNotAfterBehavior: 'err', mayIssue: true };

const route = createRouteFactory<PkiFact>();

export const updateIssuerRoutes: readonly Route<PkiFact>[] = [
  route.reviewed({
    operation: 'write',
    path: 'issuer/:issuer_ref',
    summary: "Replace an issuer's settings, resetting omitted fields",
    fields: withIssuerRef(issuerUpdateFields),
    handle: updateIssuer,
  }),
  route.reviewed({
    operation: 'patch',
    path: 'issuer/:issuer_ref',
    summary: 'Update selected settings of an issuer',
    fields: withIssuerRef(issuerUpdateFields),
    handle: patchIssuer,
  }),
];

/** Replaces an issuer's settings. Omitted fields are reset to their defaults, as in Vault. */
async function updateIssuer(call: Call, values: IssuerUpdate & Required<IssuerPathParams>): Promise<Decision<PkiFact>> {
  return await decideIssuerUpdate(call, values, defaults);
}

/** Updates only the fields present in the request. */
async function patchIssuer(call: Call, values: IssuerUpdate & Required<IssuerPathParams>): Promise<Decision<PkiFact>> {
  return await decideIssuerUpdate(call, values, requireIssuer(call.state, values.issuer_ref).issuer.record);
}

async function decideIssuerUpdate(
  call: Call,
  values: IssuerUpdate & Required<IssuerPathParams>,
  before: Settings,
): Promise<Decision<PkiFact>> {
  const { id, issuer } = requireIssuer(call.state, values.issuer_ref);
  const name = values.issuer_name ?? before.name;
  if (name !== issuer.record.name) requireUnusedIssuerName(call.state, name);
  const manual_chain = resolveChainIds(call, id, values.manual_chain);
  const updated: Issuer = { ...issuer.record, ...mergeIssuerSettings({ ...values, manual_chain }, before) };
  checkSignatureAlgorithm(updated);
  if (updated.revokedAtMs !== undefined && updated.mayIssue && !issuer.record.mayIssue)
    throw new LockstepError('invalid-input', 'usage must not have issuing-certificates: the issuer is revoked');
  const existing = await loadIssuersAndKeys(call.state);
  const chain = await buildIssuerChain({ id, issuer: parseIssuerRecord(updated) }, existing.issuers);
  const record = { ...updated, chain };
  return {
    facts: [{ type: 'issuerUpdated', issuerId: id, issuer: record }],
    reply: { data: formatIssuer({ id, issuer: parseIssuerRecord(record) }) },
  };
}

/** Applies request fields to an issuer's settings. `manual_chain` must hold issuer IDs. */
export function mergeIssuerSettings(values: IssuerUpdate, before: Settings = defaults): Settings {
  const urls = mergeUrls(before.urls ?? storedUrlsCodec.initial, values, values.enable_aia_url_templating);
  const { isTemplated, ...lists } = urls;
  const hasUrls = isTemplated || Object.values(lists).some((list) => list.length > 0);
  return {
    ...parseUsage(values.usage, before),
    name: values.issuer_name ?? before.name,
    leafNotAfterBehavior: values.leaf_not_after_behavior ?? before.leafNotAfterBehavior,
    urls: hasUrls ? urls : undefined,
    manualChain: values.manual_chain ?? before.manualChain,
    revocationSignatureAlgorithm: values.revocation_signature_algorithm ?? before.revocationSignatureAlgorithm,
  };
}

type Usage = Pick<Issuer, 'mayIssue' | 'mayNotSignCrls' | 'mayNotSignOcsp'>;

function parseUsage(request: readonly string[] | undefined, before: Usage): Usage {
  if (request === undefined) {
    const { mayIssue, mayNotSignCrls, mayNotSignOcsp } = before;
    return { mayIssue, mayNotSignCrls, mayNotSignOcsp };
  }
  for (const usage of request) {
    if (!usages.includes(usage))
      throw new LockstepError(
        'invalid-input',
        `Unable to parse specified usages: usage "${usage}" is not one of ${usages.join(', ')}`,
      );
  }
  return {
    mayIssue: request.includes('issuing-certificates'),
    mayNotSignCrls: !request.includes('crl-signing'),
    mayNotSignOcsp: !request.includes('ocsp-signing'),
  };
}

function resolveChainIds(call: Call, id: string, refs: readonly string[] | undefined): readonly string[] | undefined {
  if (refs === undefined || refs.length === 0) return refs;
  if (refs.length > caChainLengthMax)
    throw new LockstepError('invalid-input', `manual_chain must have at most ${caChainLengthMax} issuers`);
  const ids = refs.map((ref, at) => {
    // Accept `self` as the first entry, so that an issuer without a name can refer to itself.
    if (at === 0 && ref === 'self') return id;
    const found = findIssuer(call.state, ref);
    if (found === undefined)
      throw new LockstepError('invalid-input', `unable to find PKI issuer for reference: ${ref} (in manual_chain)`);
    return found.id;
  });
  if (ids[0] !== id)
    throw new LockstepError('invalid-input', 'manual_chain must have the issuer itself as its first element');
  return ids;
}

export function checkSignatureAlgorithm(record: Issuer): void {
  const { revocationSignatureAlgorithm: name, keyId } = record;
  if (name === '' || keyId === '') return;
  const key = parseIssuerRecord(record).certificate.publicKey;
  if (findSignatureAlgorithmByName(name, key) === undefined)
    throw new LockstepError(
      'invalid-input',
      `revocation_signature_algorithm "${name}" is not supported by the issuer's key`,
    );
}
