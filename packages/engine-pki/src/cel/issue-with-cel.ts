// Issues certificates through CEL roles. The CEL program's output is converted to a temporary ordinary role.
//
// The usual checks still apply: maximum TTL, issuer expiry, names and keys. A CEL role can never issue a CA
// certificate.
import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { bodyField, type FieldValues } from '@lockstep/contract/fields';
import { generateKey, resolveKeySpec } from '@lockstep/x509/generate-key';
import { formatIpAddress } from '@lockstep/x509/general-names';
import { type VerifiedCsr, verifyCsr } from '@lockstep/x509/verify-csr';
import {
  type LeafRequest,
  decideLeafIssuance,
  revokeCertificatesOfEarlierAttempt,
  parseKeyType,
} from '../certificates/issue-certificate.ts';
import { outputFormatFields, rolePathFields } from '../certificates/issue-fields.ts';
import { checkKeyAgainstRole } from '../certificates/sign-csr.ts';
import { celRoleKey } from '../keys.ts';
import { celRoleCodec, type PkiFact } from '../facts.generated.ts';
import { buildParsedRole } from '../roles/role-profile.ts';
import { evaluateCelProgram } from './offload-program.ts';
import { toLeafRequest, type ValidationOutput } from './validation-output.ts';

type CelIssueValues = FieldValues<typeof celIssueFields>;
export const celIssueFields = {
  ...rolePathFields,
  ...outputFormatFields,
  request: bodyField({
    description: 'fields available to the program as `request`, such as common_name and ttl',
  }),
};

/** Generates a key of the type that the program selects (P-256 by default) and issues a certificate for it. */
export async function issueWithCelRole(call: Call, values: CelIssueValues): Promise<Decision<PkiFact>> {
  const output = await evaluateRole(call, values, undefined);
  const key = await generateKey(
    call,
    resolveKeySpec(parseKeyType(output.key_type ?? ''), Number(output.key_bits ?? 0)),
  );
  const decision = await issueFromOutput(call, values, output, { publicKey: key.publicKey, key });
  return { ...decision, facts: [...revokeCertificatesOfEarlierAttempt(call), ...(decision.facts ?? [])] };
}

export async function signWithCelRole(call: Call, values: CelIssueValues): Promise<Decision<PkiFact>> {
  const text = values.request['csr'];
  const csr = verifyCsr(typeof text === 'string' ? text : '');
  const output = await evaluateRole(call, values, csr);
  return await issueFromOutput(call, values, output, { publicKey: csr.publicKey, key: undefined });
}

async function evaluateRole(
  call: Call,
  values: CelIssueValues,
  csr: VerifiedCsr | undefined,
): Promise<ValidationOutput> {
  const bytes = call.state.get(celRoleKey(values.role));
  if (bytes === undefined) throw new LockstepError('invalid-input', 'CEL role not found');
  const input = {
    request: { ...values.request, role: values.role },
    nowMs: call.now,
    parsedCsr: csr === undefined ? undefined : toCelCsr(csr),
  };
  return (await evaluateCelProgram(call, celRoleCodec.decode(bytes), input)) as ValidationOutput;
}

const toCelCsr = (csr: VerifiedCsr): { readonly [name: string]: unknown } => ({
  Subject: { CommonName: csr.commonName ?? '' },
  DNSNames: csr.names.filter((name) => !name.includes('@')),
  EmailAddresses: csr.names.filter((name) => name.includes('@')),
  IPAddresses: csr.ips.map(formatIpAddress),
  URIs: csr.uris,
});

function issueFromOutput(
  call: Call,
  values: CelIssueValues,
  output: ValidationOutput,
  { publicKey, key }: Pick<LeafRequest, 'publicKey' | 'key'>,
): Promise<Decision<PkiFact>> {
  const { role, times, ...request } = toLeafRequest(output);
  checkKeyAgainstRole(publicKey, role);
  const found = {
    name: values.role,
    profile: buildParsedRole(role),
  };
  return decideLeafIssuance(call, found, { ...values, ...times }, { ...request, publicKey, key });
}
