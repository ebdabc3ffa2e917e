import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { booleanField, type FieldValues, integerField, listField, textField } from '@lockstep/contract/fields';
import { pgpKeyCharsMax } from '@lockstep/seal/limits';
import { readPgpKeys } from '@lockstep/seal/pgp-keys';
import { shamirSealType } from '@lockstep/seal/seal-configuration';
import {
  createNodeRouteFactory,
  type NodeCall,
  type NodeRoute,
  defineAliases,
  type NodeReply,
} from '../../../request/node-route.ts';
import { runCeremonyStepOnLeader } from './ceremony-rpc.ts';
import type { KeyCeremonyStep } from './ceremonies.ts';
import type { SealManagementDependencies } from './seal-context.ts';
import { requireStandby } from '../../../request/standby/await-standby.ts';

const route = createNodeRouteFactory<SealManagementDependencies>();

const rekeyFields = {
  secret_shares: integerField({ description: 'Number of shares to generate', min: 1, max: 255 }),
  secret_threshold: integerField({ description: 'Shares needed to unseal', min: 1, max: 255 }),
  require_verification: booleanField({
    description: 'Activate the new shares only after a threshold of them is submitted',
    default: false,
  }),
  pgp_keys: listField({
    ifAllBlank: 'refuse',
    description: 'Base64-encoded PGP public keys that encrypt the shares, one per share',
    max: 255,
    elementMax: pgpKeyCharsMax,
  }),
  backup: booleanField({ description: 'Store a backup of the PGP-encrypted shares', default: false }),
};

const generateRootFields = {
  pgp_key: textField({
    description: 'Base64-encoded PGP public key that encrypts the root token',
    default: '',
    max: pgpKeyCharsMax,
  }),
  otp: textField({
    display: 'hidden',
    description: 'Not supported: the server generates the one-time password',
    default: '',
  }),
};

const keyShareFields = {
  key: textField({ description: 'One share, hex or base64', default: '' }),
  nonce: textField({ description: 'Nonce of the rekey or generate-root operation', default: '' }),
};

/**
 * Vault's rekey and generate-root routes, and OpenBao's paths for them, which put the response in `data`.
 * Rekeying unseal keys and rekeying recovery keys replace the same set of shares.
 */
export const keyCeremonyRoutes: readonly NodeRoute<SealManagementDependencies>[] = [
  ...defineAliases(['rekey', 'rekey-recovery-key', 'rotate/root', 'rotate/recovery'], (prefix) =>
    defineRekeyRoutes(prefix, (node, step) => {
      if (prefix.includes('recovery')) requireRecoveryKeys(node);
      return runStep(node, step, prefix.startsWith('rotate/') ? 'enveloped' : 'flat');
    }),
  ),
  ...defineAliases(['generate-root', 'generate-root-token'], defineGenerateRootRoutes),
];

function defineRekeyRoutes(
  prefix: string,
  run: (node: SealManagementDependencies, step: KeyCeremonyStep) => Promise<NodeReply>,
): readonly NodeRoute<SealManagementDependencies>[] {
  const init = `${prefix}/init`;
  const update = `${prefix}/update`;
  const verify = `${prefix}/verify`;
  // Any share may complete the rekey. A standby that missed it would accept only the old shares.
  const submit = async (
    node: SealManagementDependencies,
    step: KeyCeremonyStep,
    call: NodeCall<'sudo'>,
  ): Promise<NodeReply> => {
    await requireStandby(node.runtime, call.authorizedAt);
    return await run(node, step);
  };
  return [
    route.harmless({
      operation: 'read',
      path: init,
      summary: 'Read the progress of a rekey',
      access: 'token',
      fields: {},
      handle: (node) => run(node, { of: 'rekey', step: 'read' }),
    }),
    route.reviewed({
      operation: 'write',
      path: init,
      summary: 'Start a rekey',
      access: 'sudo',
      fields: rekeyFields,
      handle: async (node, values) => await run(node, await parseRekeyStart(values)),
    }),
    route.reviewed({
      operation: 'write',
      path: update,
      summary: 'Submit an old share',
      access: 'sudo',
      waitsForStandby: true,
      fields: keyShareFields,
      handle: (node, share, call) => submit(node, { of: 'rekey', step: 'update', ...share }, call),
    }),
    route.reviewed({
      operation: 'delete',
      path: init,
      summary: 'Cancel the rekey',
      access: 'sudo',
      fields: {},
      handle: (node) => run(node, { of: 'rekey', step: 'cancel' }),
    }),
    route.harmless({
      operation: 'read',
      path: verify,
      summary: 'Read the progress of the verification',
      access: 'token',
      fields: {},
      handle: (node) => run(node, { of: 'rekey', step: 'read-verification' }),
    }),
    route.reviewed({
      operation: 'write',
      path: verify,
      summary: 'Submit a new share to verify it',
      access: 'sudo',
      waitsForStandby: true,
      fields: keyShareFields,
      handle: (node, share, call) => submit(node, { of: 'rekey', step: 'verify', ...share }, call),
    }),
    route.reviewed({
      operation: 'delete',
      path: verify,
      summary: 'Restart the verification',
      access: 'sudo',
      fields: {},
      handle: (node) => run(node, { of: 'rekey', step: 'restart-verification' }),
    }),
  ];
}

function defineGenerateRootRoutes(prefix: string): readonly NodeRoute<SealManagementDependencies>[] {
  // OpenBao's path always requires a token.
  const [readAccess, access, format] =
    prefix === 'generate-root-token'
      ? (['token', 'sudo', 'enveloped'] as const)
      : (['generate-root', 'generate-root', 'flat'] as const);
  return [
    route.harmless({
      operation: 'read',
      path: `${prefix}/attempt`,
      summary: 'Read the progress of root token generation',
      access: readAccess,
      fields: {},
      handle: (node) => runStep(node, { of: 'generate-root', step: 'read' }, format),
    }),
    route.reviewed({
      operation: 'write',
      path: `${prefix}/attempt`,
      summary: 'Start root token generation',
      access,
      fields: generateRootFields,
      handle: async (node, values) => await runStep(node, await parseGenerationStart(values), format),
    }),
    route.reviewed({
      operation: 'write',
      path: `${prefix}/update`,
      summary: 'Submit a key share for root token generation',
      access,
      fields: keyShareFields,
      handle: (node, share) => runStep(node, { of: 'generate-root', step: 'update', ...share }, format),
    }),
    route.reviewed({
      operation: 'delete',
      path: `${prefix}/attempt`,
      summary: 'Cancel root token generation',
      access,
      fields: {},
      // A client without a token can cancel an attempt only until the first share is submitted.
      handle: (node, _fields, { authorizedAt }) =>
        runStep(node, { of: 'generate-root', step: 'cancel', mayEndAny: authorizedAt !== undefined }, format),
    }),
  ];
}

async function runStep(
  { consensus }: SealManagementDependencies,
  step: KeyCeremonyStep,
  format: 'flat' | 'enveloped',
): Promise<NodeReply> {
  const body = await runCeremonyStepOnLeader(consensus, step);
  if (Object.keys(body).length === 0) return {};
  return format === 'flat' ? { kind: 'flat', status: 200, body } : { data: body };
}

async function parseRekeyStart(values: FieldValues<typeof rekeyFields>): Promise<KeyCeremonyStep> {
  const pgpKeys = await readPgpKeys('pgp_keys', values.pgp_keys ?? []);
  if (values.backup && pgpKeys.length === 0)
    throw fieldError('backup', 'needs pgp_keys: only encrypted shares can be backed up');
  return {
    of: 'rekey',
    step: 'start',
    shares: values.secret_shares ?? 5,
    threshold: values.secret_threshold ?? 3,
    requiresVerification: values.require_verification,
    pgpKeys,
    backsUp: values.backup,
  };
}

async function parseGenerationStart({
  pgp_key: input,
  otp,
}: FieldValues<typeof generateRootFields>): Promise<KeyCeremonyStep> {
  if (otp !== '') throw fieldError('otp', 'is not accepted: the server generates it and returns it in the response');
  const [pgpKey] = await readPgpKeys('pgp_key', input === '' ? [] : [input]);
  return { of: 'generate-root', step: 'start', pgpKey };
}

function requireRecoveryKeys({ sealController }: SealManagementDependencies): void {
  const hasAutoSeal = sealController.configuration?.seals.some(({ kind }) => kind !== shamirSealType) === true;
  if (!hasAutoSeal) throw new LockstepError('failed-precondition', 'recovery rekeying not supported');
}
