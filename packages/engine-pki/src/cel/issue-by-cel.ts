// A program in CEL says what the certificate of a leaf has. That becomes a role for this one certificate, and is issued as all others are:
// within the mount's longest TTL and its issuer's end, with sound names and keys, and never an authority.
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
    description: 'what the program finds in `request`: common_name, ttl, and whatever else it reads',
  }),
};

/** Makes the key that the program names, P-256 where it names none, and a certificate for it. */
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
