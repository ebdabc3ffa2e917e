// START HERE: one row for each route. Callers have texts encrypted, signed and authenticated by keys that they never see (Vault's transit).
import { type Decision, defineEngine, type Engine, type Route, routesOf } from '@lockstep/contract/engine';
import { booleanField, durationField, type FieldSpec, integerField, textField } from '@lockstep/contract/fields';
import { listPage, listPageFields } from '@lockstep/contract/list-page';
import { apply } from './apply.ts';
import { backupKey, restoreFields, restoreKey } from './backup-key.ts';
import { byokExport, byokExportFields } from './byok-export.ts';
import { certificateRoutes } from './certificates.ts';
import { configureKey, deleteKey, rotateDueKey, rotateKey, softDeleteKey, trimKey } from './configure-key.ts';
import { createKey } from './create-key.ts';
import { decrypt, decryptFields, rewrap, rewrapFields } from './decrypt.ts';
import { deriveFields, deriveKey } from './derive-key.ts';
import { encrypt, encryptFields } from './encrypt.ts';
import { exportFields, exportKey } from './export-key.ts';
import { type TransitFact, transitFacts } from './facts.generated.ts';
import { importFields, importKey, importVersion, importVersionFields, readWrappingKeyReply } from './import-key.ts';
import { contextField, nameField } from './input-fields.ts';
import { refuseExternalKey } from './key-rules.ts';
import { namePrefix } from './keys.ts';
import { listedMax } from './limits.ts';
import { dataKeyFields, makeDataKey } from './make-data-key.ts';
import { macFields, makeMac } from './make-mac.ts';
import { cacheRoutes, settingsRoutes } from './mount-settings.ts';
import { readKeyReply } from './read-key.ts';
import { readSettings } from './records.ts';
import { sign, signFields } from './sign.ts';
import { drawRandom, hashFields, hashInput, randomFields } from './tools.ts';
import { verify, verifyFields } from './verify.ts';

const route = routesOf<TransitFact>();

const minVersion = (description: string): FieldSpec<number | undefined> =>
  integerField({ description, min: Number.MIN_SAFE_INTEGER });

const externalKeyField = textField({ description: 'Not supported: keys are kept here', default: '' });

const keys: readonly Route<TransitFact>[] = [
  route({
    operation: 'list',
    path: 'keys',
    summary: 'List the keys',
    fields: listPageFields,
    handle: async (call, asked) => ({
      reply: { data: { keys: await listPage(call.state, namePrefix, asked, listedMax) } },
    }),
  }),
  route({
    operation: 'read',
    path: 'keys/:name',
    summary: 'Read what may be told of a key',
    fields: { name: nameField, context: contextField },
    handle: async (call, asked) => {
      const data = await readKeyReply(call, asked);
      return { reply: data === undefined ? {} : { data } };
    },
  }),
  route({
    operation: 'write',
    path: 'keys/:name',
    summary: 'Generate a key; one that is there stays as it is',
    fields: {
      name: nameField,
      type: textField({ description: 'Type of the key', default: 'aes256-gcm96' }),
      derived: booleanField({ description: 'A key for each context is derived', default: false }),
      convergent_encryption: booleanField({ description: 'The same text gives the same ciphertext', default: false }),
      exportable: booleanField({ description: 'The key may be read', default: false }),
      allow_plaintext_backup: booleanField({ description: 'The key may be backed up', default: false }),
      auto_rotate_period: durationField({ description: 'Rotate after this time; 0 is never', default: 0 }),
      key_size: integerField({ description: 'Bytes, for the type hmac', default: 0 }),
      context: contextField,
      external_key_ref: externalKeyField,
    },
    handle: createKey,
  }),
  route({
    operation: 'delete',
    path: 'keys/:name',
    summary: 'Delete a key with all its versions for good, where its settings allow that',
    fields: { name: nameField },
    handle: deleteKey,
  }),
  route({
    operation: 'write',
    path: 'keys/:name/config',
    summary: "Change a key's settings",
    fields: {
      name: nameField,
      min_decryption_version: minVersion('Nothing older is decrypted or verified'),
      min_encryption_version: minVersion('Nothing older encrypts or signs; 0 is the latest'),
      deletion_allowed: booleanField({ description: 'The key may be deleted' }),
      exportable: booleanField({ description: 'The key may be read; once it may, it always may' }),
      allow_plaintext_backup: booleanField({ description: 'As exportable, for backups' }),
      auto_rotate_period: durationField({ description: 'Rotate after this time; 0 is never' }),
    },
    handle: configureKey,
  }),
  route({
    operation: 'write',
    path: 'keys/:name/rotate',
    summary: 'Make the next version of a key',
    fields: { name: nameField, external_key_ref: externalKeyField },
    handle: (call, asked) => {
      refuseExternalKey(asked.external_key_ref);
      return rotateKey(call, asked);
    },
  }),
  route({
    operation: 'write',
    path: 'keys/:name/trim',
    summary: 'Remove old versions for good',
    fields: { name: nameField, min_available_version: minVersion('The oldest that stays') },
    handle: trimKey,
  }),
  route({
    operation: 'delete',
    path: 'keys/:name/soft-delete',
    summary: 'Let nobody use a key until it is restored',
    fields: { name: nameField },
    handle: (call, { name }) => softDeleteKey(call, name, true),
  }),
  route({
    operation: 'write',
    path: 'keys/:name/soft-delete-restore',
    summary: 'Let a key be used again',
    fields: { name: nameField },
    handle: (call, { name }) => softDeleteKey(call, name, false),
  }),
];

const moves: readonly Route<TransitFact>[] = [
  route({
    operation: 'read',
    path: 'wrapping_key',
    summary: 'Read the public key that imports are encrypted for',
    fields: {},
    handle: readWrappingKeyReply,
  }),
  route({
    operation: 'write',
    path: 'keys/:name/import',
    summary: 'Import a key',
    fields: importFields,
    handle: importKey,
  }),
  route({
    operation: 'write',
    path: 'keys/:name/import_version',
    summary: 'Import the next version of an imported key',
    fields: importVersionFields,
    handle: importVersion,
  }),
  route({
    operation: 'write',
    path: 'derive-key/:name',
    summary: 'Create a symmetric key by ECDH',
    fields: deriveFields,
    handle: deriveKey,
  }),
  ...(['export/:type/:name', 'export/:type/:name/:version'] as const).map((path) =>
    route({ operation: 'read', path, summary: 'Read a key itself', fields: exportFields, handle: exportKey }),
  ),
  ...(['byok-export/:destination/:source', 'byok-export/:destination/:source/:version'] as const).map((path) =>
    route({
      operation: 'read',
      path,
      summary: "Encrypt a key for another store's import",
      fields: byokExportFields,
      handle: byokExport,
    }),
  ),
  route({
    operation: 'read',
    path: 'backup/:name',
    summary: 'Read a whole key, to restore it elsewhere',
    fields: { name: nameField },
    handle: backupKey,
  }),
  ...(['restore', 'restore/:name'] as const).map((path) =>
    route({
      operation: 'write',
      path,
      summary: "Restore a key from a backup of this store's or another's",
      fields: restoreFields,
      handle: restoreKey,
    }),
  ),
];

const withData: readonly Route<TransitFact>[] = [
  route({
    operation: 'write',
    path: 'encrypt/:name',
    summary: 'Encrypt; makes the key where there is none',
    fields: encryptFields,
    // Who may only use keys must not make one.
    exists: (call, { name }) => readSettings(call.state, name) !== undefined,
    handle: encrypt,
  }),
  route({ operation: 'write', path: 'decrypt/:name', summary: 'Decrypt', fields: decryptFields, handle: decrypt }),
  route({
    operation: 'write',
    path: 'rewrap/:name',
    summary: 'Encrypt a ciphertext anew with the latest version',
    fields: rewrapFields,
    handle: rewrap,
  }),
  route({
    operation: 'write',
    path: 'datakey/:plaintext/:name',
    summary: "Make a key for the caller's own encryption",
    fields: dataKeyFields,
    handle: makeDataKey,
  }),
  ...withAlgorithm('sign/:name', (path) =>
    route({ operation: 'write', path, summary: 'Sign', fields: signFields, handle: sign }),
  ),
  ...withAlgorithm('verify/:name', (path) =>
    route({ operation: 'write', path, summary: 'Check a signature or a MAC', fields: verifyFields, handle: verify }),
  ),
  ...withAlgorithm('hmac/:name', (path) =>
    route({ operation: 'write', path, summary: 'Make a MAC', fields: macFields, handle: makeMac }),
  ),
  ...withAlgorithm('hash', (path) =>
    route({ operation: 'write', path, summary: 'Hash', fields: hashFields, handle: hashInput }),
  ),
  ...['random', 'random/:urlbytes', 'random/:source/:urlbytes'].map((path) =>
    route({ operation: 'write', path, summary: 'Draw random bytes', fields: randomFields, handle: drawRandom }),
  ),
];

/** The algorithm may stand in the path. */
function withAlgorithm<R>(path: string, make: (path: string) => R): readonly R[] {
  return [make(path), make(`${path}/:urlalgorithm`)];
}

export const transit: Engine = defineEngine<TransitFact>({
  kind: 'transit',
  description: 'encryption, signatures and MACs for callers that must not hold the keys',
  facts: transitFacts,
  routes: [...keys, ...moves, ...certificateRoutes, ...withData, ...settingsRoutes, ...cacheRoutes],
  apply,
  due: (call, key): Promise<Decision<TransitFact>> => rotateDueKey(call, key),
});
