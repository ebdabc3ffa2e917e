// Batch issuance. All certificates in a batch share one token lookup, read index, transaction and fsync.
import type { Call, Decision, Expect } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { type FieldSpec, type Fields, type FieldValues, isObject, parseFields } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { mapYielding } from '@lockstep/contract/work-budget';
import type { PkiFact } from '../facts.generated.ts';
import { batchMax } from '../limits.ts';
import { issueCertificate, supersededFacts } from './issue-certificate.ts';
import { type IssuerInPath, issueFields, roleInPath, type RoleName, signFields } from './issue-fields.ts';
import { signCsr } from './sign-csr.ts';

type Asked = { readonly [name: string]: unknown };

export interface ManyValues extends RoleName {
  readonly requests: readonly Asked[];
}
export const manyFields: { readonly [K in keyof ManyValues]: FieldSpec<ManyValues[K]> } = {
  ...roleInPath,
  requests: {
    type: 'list',
    description: `at most ${batchMax} objects, each with the fields of one request`,
    isRequired: true,
    initial: [],
    itemFields: { ...issueFields, ...signFields },
    parse: (name, raw) => {
      if (!Array.isArray(raw) || !raw.every(isObject)) throw fieldError(name, 'must be a list of objects');
      if (raw.length === 0 || raw.length > batchMax) throw fieldError(name, `must have from 1 to ${batchMax} elements`);
      return raw;
    },
  },
};

/** Issues a certificate for each item. A rejected item gets an error in its result and does not affect the others. */
export async function issueMany(call: Call, values: ManyValues & IssuerInPath): Promise<Decision<PkiFact>> {
  // Revoke the certificates of an earlier attempt once for the batch, not once per item.
  const each: Call = { ...call, supersedes: undefined };
  const decision = await many(values, issueFields, async (fields) => {
    return await issueCertificate(each, { ...fields, ...issuerOf(values) });
  });
  return { ...decision, facts: [...supersededFacts(call), ...(decision.facts ?? [])] };
}

export async function signMany(call: Call, values: ManyValues & IssuerInPath): Promise<Decision<PkiFact>> {
  return await many(values, signFields, (fields) => signCsr(call, { ...fields, ...issuerOf(values) }));
}

const issuerOf = ({ issuer_ref }: IssuerInPath): IssuerInPath => (issuer_ref === undefined ? {} : { issuer_ref });

async function many<S extends Fields>(
  { requests, role }: ManyValues,
  specs: S,
  decide: (fields: FieldValues<S>) => Decision<PkiFact> | Promise<Decision<PkiFact>>,
): Promise<Decision<PkiFact>> {
  const results: JsonObject[] = [];
  const facts: PkiFact[] = [];
  const expects = new Map<string, Expect>();
  let leavesNoTrace = false;
  await mapYielding(requests, async (asked) => {
    try {
      const { values } = parseFields(specs, { ...asked, role });
      const decision = await decide(values);
      if (decision.lease !== undefined)
        throw new LockstepError('invalid-input', 'the role sets generate_lease, so its certificates must be requested one at a time');
      results.push(resultOf(decision));
      facts.push(...(decision.facts ?? []));
      for (const expect of decision.expects ?? []) expects.set(`${expect.kind} ${expect.key}`, expect);
      leavesNoTrace ||= decision.leavesNoTrace === true;
    } catch (error) {
      if (!(error instanceof LockstepError)) throw error;
      results.push({ error: error.message, error_code: error.code });
    }
  });
  const failed = results.filter((result) => result['error'] !== undefined).length;
  const warnings = failed === 0 ? {} : { warnings: [`${failed} of ${results.length} requests were refused`] };
  return { facts, leavesNoTrace, expects: [...expects.values()], reply: { data: { results }, ...warnings } };
}

function resultOf({ reply }: Decision<PkiFact>): JsonObject {
  if (typeof reply === 'function' || reply.data === undefined)
    throw new Error('invariant broken: an issuance reply must contain data');
  return reply.warnings === undefined ? reply.data : { ...reply.data, warnings: reply.warnings };
}
