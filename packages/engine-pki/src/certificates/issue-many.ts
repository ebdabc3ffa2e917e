// Issues several certificates in one request. They share one authorization check and one write to the Raft log.
import { type Call, createRouteFactory, type Decision, type Expectation, type Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import {
  type FieldSpec,
  type Fields,
  type FieldValues,
  isObject,
  parseFields,
  requireKnownFields,
} from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { mapYielding } from '@lockstep/contract/work-budget';
import type { PkiFact } from '../facts.generated.ts';
import { issuesWithRole } from '../inventory.ts';
import { issueCertificate, revokeCertificatesOfEarlierAttempt } from './issue-certificate.ts';
import {
  issuerPathFields,
  type IssuerPathParams,
  issueFields,
  rolePathFields,
  type RolePathParams,
  signFields,
} from './issue-fields.ts';
import { signCsr } from './sign-csr.ts';

/**
 * Maximum certificates per batch request. A typical full batch fills a third of a transaction and takes about 50 ms of
 * CPU.
 */
export const certificatesPerBatchMax = 256;

type BatchItem = { readonly [name: string]: unknown };

export interface BatchIssuanceParams extends RolePathParams {
  readonly requests: readonly BatchItem[];
}
const batchIssuanceFields: { readonly [K in keyof BatchIssuanceParams]: FieldSpec<BatchIssuanceParams[K]> } = {
  ...rolePathFields,
  requests: {
    type: 'list',
    description: `at most ${certificatesPerBatchMax} objects, each with the fields of one request`,
    isRequired: true,
    initial: [],
    itemFields: { ...issueFields, ...signFields },
    parse: (name, raw) => {
      if (!Array.isArray(raw) || !raw.every(isObject)) throw fieldError(name, 'must be a list of objects');
      if (raw.length === 0 || raw.length > certificatesPerBatchMax)
        throw fieldError(name, `must have from 1 to ${certificatesPerBatchMax} elements`);
      return raw;
    },
  },
};

const route = createRouteFactory<PkiFact>();

export const batchIssuanceRoutes: readonly Route<PkiFact>[] = [
  route({
    operation: 'write',
    path: 'issue-many/:role',
    ...issuesWithRole,
    rejectsUnknownFields: true,
    restrictedBy: ['issue/:role'],
    summary: 'Generate a batch of keys and certificates',
    fields: batchIssuanceFields,
    onRepeat: 'supersede',
    handle: issueCertificateBatch,
  }),
  route({
    operation: 'write',
    path: 'issuer/:issuer_ref/issue-many/:role',
    ...issuesWithRole,
    rejectsUnknownFields: true,
    restrictedBy: ['issue/:role', 'issue-many/:role', 'issuer/:issuer_ref/issue/:role'],
    summary: 'Generate a batch of keys and certificates with a specific issuer',
    fields: { ...batchIssuanceFields, ...issuerPathFields },
    onRepeat: 'supersede',
    handle: issueCertificateBatch,
  }),
  route({
    operation: 'write',
    path: 'sign-many/:role',
    ...issuesWithRole,
    rejectsUnknownFields: true,
    restrictedBy: ['sign/:role'],
    summary: 'Sign a batch of CSRs',
    fields: batchIssuanceFields,
    handle: signCsrBatch,
  }),
  route({
    operation: 'write',
    path: 'issuer/:issuer_ref/sign-many/:role',
    ...issuesWithRole,
    rejectsUnknownFields: true,
    restrictedBy: ['sign/:role', 'sign-many/:role', 'issuer/:issuer_ref/sign/:role'],
    summary: 'Sign a batch of CSRs with a specific issuer',
    fields: { ...batchIssuanceFields, ...issuerPathFields },
    handle: signCsrBatch,
  }),
];

/** Issues a certificate for each item. A rejected item gets an error in its result and does not affect the others. */
async function issueCertificateBatch(
  call: Call,
  values: BatchIssuanceParams & IssuerPathParams,
): Promise<Decision<PkiFact>> {
  // A retried batch must revoke the previous attempt's certificates only once, which happens below. Clear `supersedes`
  // so that the individual items do not revoke them too.
  const itemCall: Call = { ...call, supersedes: undefined };
  const decision = await runBatch(values, issueFields, async (fields) => {
    return await issueCertificate(itemCall, { ...fields, ...pickIssuerRef(values) });
  });
  return { ...decision, facts: [...revokeCertificatesOfEarlierAttempt(call), ...(decision.facts ?? [])] };
}

async function signCsrBatch(call: Call, values: BatchIssuanceParams & IssuerPathParams): Promise<Decision<PkiFact>> {
  return await runBatch(values, signFields, (fields) => signCsr(call, { ...fields, ...pickIssuerRef(values) }));
}

const pickIssuerRef = ({ issuer_ref }: IssuerPathParams): IssuerPathParams =>
  issuer_ref === undefined ? {} : { issuer_ref };

async function runBatch<S extends Fields>(
  { requests, role }: BatchIssuanceParams,
  specs: S,
  decide: (fields: FieldValues<S>) => Promise<Decision<PkiFact>>,
): Promise<Decision<PkiFact>> {
  const results: JsonObject[] = [];
  const facts: PkiFact[] = [];
  const expects: Expectation[] = [];
  let leavesNoTrace = false;
  await mapYielding(requests, async (item) => {
    try {
      // An item of a gRPC batch may repeat the batch's mount.
      const { mount: _, ...given } = item;
      const { values, unknown } = parseFields(specs, { ...given, role });
      requireKnownFields(specs, unknown);
      const decision = await decide(values);
      if (decision.lease !== undefined)
        throw new LockstepError(
          'invalid-input',
          'the role sets generate_lease, so its certificates must be requested one at a time',
        );
      results.push(toBatchResult(decision));
      facts.push(...(decision.facts ?? []));
      expects.push(...(decision.expects ?? []));
      leavesNoTrace ||= decision.isUntracked === true;
    } catch (error) {
      // Each further item would wait for the same external key.
      if (!(error instanceof LockstepError) || error.code === 'unavailable') throw error;
      results.push({ error: error.message, error_code: error.code });
    }
  });
  const failed = results.filter((result) => result['error'] !== undefined).length;
  const warnings = failed === 0 ? {} : { warnings: [`${failed} of ${results.length} requests were refused`] };
  return {
    facts,
    expects,
    isUntracked: leavesNoTrace,
    reply: { data: { results }, ...warnings },
  };
}

function toBatchResult({ reply }: Decision<PkiFact>): JsonObject {
  if (typeof reply === 'function' || reply.data === undefined)
    throw new Error('invariant broken: an issuance reply must contain data');
  return reply.warnings === undefined ? reply.data : { ...reply.data, warnings: reply.warnings };
}
