// Converts a CEL program's certificate template to a one-off role and issues through the normal path. The mount's
// maximum TTL, the issuer's expiry and name and key validation still apply, and the result is never a CA.
import { type Call, type Decision, unchanged } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { bodyField, type FieldSpec } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { generateKey, keySpec } from '@lockstep/x509/generate-key';
import { ipText } from '@lockstep/x509/general-names';
import { type VerifiedCsr, verifyCsr } from '@lockstep/x509/verify-csr';
import { type AskedLeaf, decideLeaf, supersededFacts, typeOf } from '../certificates/issue-certificate.ts';
import { type FormatValues, formatFields, roleInPath, type RoleName } from '../certificates/issue-fields.ts';
import { checkKey } from '../certificates/sign-csr.ts';
import { celRoleKey } from '../keys.ts';
import { celRoleCodec, type PkiFact } from '../facts.generated.ts';
import { roleProfile } from '../roles/role-profile.ts';
import { runProgram } from './offload-program.ts';
import { leafOf, type ValidationOutput } from './validation-output.ts';

interface ByCelValues extends RoleName, FormatValues {
  readonly request: JsonObject;
}
export const byCelFields: { readonly [K in keyof ByCelValues]: FieldSpec<ByCelValues[K]> } = {
  ...roleInPath,
  ...formatFields,
  request: bodyField({
    description: 'fields available to the program as `request`, such as common_name and ttl',
  }),
};

/** Generates a key of the type that the program selects (P-256 by default) and issues a certificate for it. */
export async function issueByCel(call: Call, values: ByCelValues): Promise<Decision<PkiFact>> {
  const output = await decided(call, values, undefined);
  const key = await generateKey(call, keySpec(typeOf(output.key_type ?? ''), Number(output.key_bits ?? 0)));
  const decision = issued(call, values, output, { publicKey: key.publicKey, key });
  return { ...decision, facts: [...supersededFacts(call), ...(decision.facts ?? [])] };
}

export async function signByCel(call: Call, values: ByCelValues): Promise<Decision<PkiFact>> {
  const text = values.request['csr'];
  const csr = verifyCsr(typeof text === 'string' ? text : '');
  const output = await decided(call, values, csr);
  return issued(call, values, output, { publicKey: csr.publicKey, key: undefined });
}

async function decided(call: Call, values: ByCelValues, csr: VerifiedCsr | undefined): Promise<ValidationOutput> {
  const bytes = call.state.get(celRoleKey(values.role));
  if (bytes === undefined) throw new LockstepError('invalid-input', 'CEL role not found');
  const input = {
    request: { ...values.request, role: values.role },
    nowMs: call.now,
    parsedCsr: csr === undefined ? undefined : csrWords(csr),
  };
  return (await runProgram(call, celRoleCodec.decode(bytes), input)) as ValidationOutput;
}

const csrWords = (csr: VerifiedCsr): { readonly [name: string]: unknown } => ({
  Subject: { CommonName: csr.commonName ?? '' },
  DNSNames: csr.names.filter((name) => !name.includes('@')),
  EmailAddresses: csr.names.filter((name) => name.includes('@')),
  IPAddresses: csr.ips.map(ipText),
  URIs: csr.uris,
});

function issued(
  call: Call,
  values: ByCelValues,
  output: ValidationOutput,
  { publicKey, key }: Pick<AskedLeaf, 'publicKey' | 'key'>,
): Decision<PkiFact> {
  const { role, times, ...asked } = leafOf(output);
  checkKey(publicKey, role);
  const found = {
    name: values.role,
    profile: roleProfile(role),
    expect: unchanged(call.state, celRoleKey(values.role)),
  };
  return decideLeaf(call, found, { ...values, ...times }, { ...asked, publicKey, key });
}
