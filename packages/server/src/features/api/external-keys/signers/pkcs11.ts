import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { textField } from '@lockstep/contract/fields';
import { requireNodeEnvironment } from '@lockstep/contract/node-environment';
import { secretField } from '@lockstep/contract/secret-fields';
import { isKeyId, isSlotNumber, type KeySelector, Pkcs11Error, type TokenOperations } from '@lockstep/pkcs11/protocol';
import { encode, integerFromBytes, sequence } from '@lockstep/x509/der';
import { type Connection, digestMessage, type Settings, type SignerPlugin } from './signer-plugin.ts';

const tenantRemedy = 'use the plugin awskms or transit';

export const pkcs11: SignerPlugin = {
  configFields: {
    lib: textField({ description: "For pkcs11, a name in the nodes' pkcs11_libraries", max: 128 }),
    token_label: textField({ description: 'For pkcs11, the label of the token', max: 32 }),
    serial: textField({ description: 'For pkcs11, the serial number of the token', max: 16 }),
    slot: textField({ description: "For pkcs11, the number of the token's slot, as a string", max: 20 }),
    pin: secretField(textField({ description: "For pkcs11, the PIN of the token's user", max: 256 })),
  },
  credentialField: 'pin',
  keyFields: {
    label: textField({ description: 'For pkcs11, the label of the key', max: 256 }),
    id: textField({ description: 'For pkcs11, the ID of the key in hexadecimal', max: 258 }),
  },
  validateConfig: ({ settings: { lib, token_label: label, serial, slot }, credential, call }) => {
    requireNodeEnvironment(call, tenantRemedy);
    // The token would count such a PIN as a failed login.
    if (/[\r\n]$/.test(credential.revealText()))
      throw fieldError(
        'pin',
        'must not end with a line break; pipe it from printf %s, or remove the break from its file',
      );
    if (lib === undefined) throw fieldError('lib', 'is required');
    if (lib.includes('/')) throw fieldError('lib', "must be a name in the nodes' pkcs11_libraries, not a path");
    if ((label ?? serial ?? slot) === undefined) throw fieldError('token_label', 'or serial or slot is required');
    if (slot !== undefined && !isSlotNumber(slot))
      throw fieldError('slot', 'must be a decimal number, or start with 0x');
  },
  validateKey: ({ label, id }) => {
    if ((label ?? id) === undefined) throw fieldError('label', 'or id is required');
    if (id !== undefined && !isKeyId(id)) throw fieldError('id', 'must be an even number of hexadecimal digits');
  },
  logIn: (connection) => callToken(connection, 'logIn', undefined),
  readPublicKey: async (connection, key) => ({ jwk: await callToken(connection, 'readPublicKey', toSelector(key)) }),
  sign: async (connection, key, request) => {
    const { keyType, hash, isPss } = request;
    const data = await digestMessage(request);
    const signature = await callToken(connection, 'sign', { key: toSelector(key), keyType, hash, isPss, data });
    if (keyType !== 'ec') return signature;
    const half = signature.length / 2;
    return encode(sequence(integerFromBytes(signature.subarray(0, half)), integerFromBytes(signature.subarray(half))));
  },
};

function toSelector({ label = '', id = '' }: Settings): KeySelector {
  return { label, id: id.replace(/^0x/i, '') };
}

async function callToken<Name extends keyof TokenOperations>(
  { settings, credential: pin, call, pkcs11: { libraries, paths } }: Connection,
  operation: Name,
  argument: Parameters<TokenOperations[Name]>[0],
): Promise<ReturnType<TokenOperations[Name]>> {
  requireNodeEnvironment(call, tenantRemedy);
  const { lib = '', token_label: label = '', serial = '', slot = '' } = settings;
  const library = paths.get(lib);
  if (library === undefined)
    throw new LockstepError(
      'failed-precondition',
      `the node's configuration has no library "${lib}" in pkcs11_libraries`,
    );
  try {
    return await libraries.call({ library, token: { label, serial, slot }, pin }, operation, argument, call.signal);
  } catch (error) {
    if (!(error instanceof Pkcs11Error)) throw error;
    throw new LockstepError(error.reason === 'unavailable' ? 'unavailable' : 'failed-precondition', error.message);
  }
}
