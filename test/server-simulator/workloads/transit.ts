// Invariants: a ciphertext decrypts exactly if the key's minimum version allows it, signatures verify, and keys rotate.
import { verify } from 'node:crypto';
import type { Response } from '../client.ts';
import { withDrawnCallers } from '../model/open-model.ts';
import { Register } from '../register.ts';
import { createScripts, isAccepted, isDurable } from '../script.ts';
import type { Workload } from '../workload.ts';
import { minuteMs, pickRecent, type World } from '../world.ts';

type Key = { latest_version: number; keys: { [version: number]: { public_key: string } } };
type Output = { ciphertext: string; plaintext: string; signature: string; key_version: number };

const oldUnderBothContexts = '[{"ciphertext":"$old","context":"YQ=="},{"ciphertext":"$old","context":"Yg=="}]';
const encryptionScript = `
  write keys/a type=(aes128-gcm96|aes256-gcm96|chacha20-poly1305) derived=true
  write encrypt/a plaintext=YQ== context=YQ== associated_data=YQ==
  ! write decrypt/a ciphertext=$ciphertext context=Yg== associated_data=YQ==
  ! write decrypt/a ciphertext=$ciphertext context=YQ== associated_data=Yg==
  write encrypt/a batch_input=[{"plaintext":"YQ==","context":"YQ=="},{"plaintext":"Yg==","context":"Yg=="}] -> old:batch_results.1.ciphertext
  write decrypt/a partial_failure_response_code=200 batch_input=${oldUnderBothContexts} -> batch_results.0.plaintext= batch_results.1.plaintext=Yg==
  ! write decrypt/a batch_input=[{"ciphertext":"$old","context":"Yg=="},{"ciphertext":"$old"}]
  write datakey/wrapped/a context=YQ== -> plaintext=
  write datakey/plaintext/a context=YQ==
  write keys/a/rotate
  write rewrap/a ciphertext=$ciphertext context=YQ== -> key_version=2 plaintext=
  write keys/a/config min_encryption_version=2
  ! write (encrypt/a plaintext=YQ==|rewrap/a ciphertext=$ciphertext) context=YQ== key_version=1
  ! write keys/a/trim min_available_version=2
  ! read export/(encryption|hmac)-key/a
  ! delete keys/a
  delete keys/a/soft-delete
  ! write decrypt/a ciphertext=$ciphertext context=YQ==
  write keys/a/soft-delete-restore
  write keys/a/config (exportable|allow_plaintext_backup)=true
  ! read backup/a
  write keys/a/config exportable=true allow_plaintext_backup=true min_decryption_version=2
  write keys/a/config exportable=false deletion_allowed=true -> exportable=true
  read export/encryption-key/a -> keys.1=
  ! read export/encryption-key/a/1
  ! write (decrypt|rewrap)/a ciphertext=$old context=Yg==
  ! write keys/a/config (min_encryption_version=1|min_decryption_version=3)
  read backup/a
  ! write restore backup=$backup
  delete keys/a
  write config/keys disable_upsert=true
  ! write encrypt/a plaintext=YQ== context=YQ==
  write restore(|/a) backup=$backup
  write decrypt/a ciphertext=$ciphertext context=YQ== -> plaintext=$plaintext
  ! write decrypt/a ciphertext=$old context=Yg==
  write keys/a/rotate
  write keys/a/trim min_available_version=2
  write decrypt/a ciphertext=$ciphertext context=YQ== -> plaintext=$plaintext`;

const signatureScript = `
  write keys/a type=(ed25519|ecdsa-p256)
  write sign/a(|/sha2-256) input=YQ==
  write hmac/a(|/sha2-256) input=YQ==
  write keys/a/rotate
  write verify/a(|/sha2-256) input=YQ== (signature=$signature|hmac=$hmac) -> valid=true
  write verify/a input=Yg== (signature=$signature|hmac=$hmac) -> valid=false
  write keys/a/config min_encryption_version=2
  ! write (sign|hmac)/a input=YQ== key_version=1
  write keys/a/config min_decryption_version=2
  ! write verify/a input=YQ== (signature=$signature|hmac=$hmac)
  ! read export/signing-key/a
  write (keys/a/csr|cache-config)
  write (|sys/tools/)hash(|/sha2-512) input=YQ==
  write (|sys/tools/)random(|/8|/platform/8)`;

export const workload: Workload = {
  weight: 4,
  setUp: async (shared, choices) => {
    const world = await withDrawnCallers(shared, choices);
    const { call, write, fail } = world;
    const other = await withDrawnCallers(shared, choices, 'other');
    for (const one of [world, other]) {
      await one.write('sys/mounts/transit', { type: 'transit' });
      await one.write('transit/keys/cipher');
    }
    await write('transit/keys/signer', { type: 'ecdsa-p256', auto_rotate_period: '700h' });
    // A shorter period must move the timer.
    await write('transit/keys/signer/config', { auto_rotate_period: '1h' });
    const scripts = createScripts(world, 'transit', encryptionScript, signatureScript);
    const minimum = new Register(world, 1);
    const latest = new Array<Response<Key>>();
    const messages: (Response<Output> & { plaintext: string })[] = [];
    const decrypt = async (message: (typeof messages)[number]): Promise<void> => {
      const { ciphertext, key_version } = message.data;
      const response = await call<Output>('write', 'transit/decrypt/cipher', { ciphertext });
      const isAllowed = minimum.listPossible(response).some((min) => min <= key_version === isAccepted(response));
      if (
        response.ok
          ? !isAllowed || response.data.plaintext !== message.plaintext
          : !isAllowed && isDurable(world, message)
      )
        fail('transit/decryption', `${ciphertext}: ${response.body.toString()}`);
    };
    return {
      operations: {
        encrypt: async (_, id) => {
          const plaintext = btoa(`transit-plaintext-${id}`);
          const before = [...latest];
          world.secrets.add(plaintext);
          const response = await write<Output>('transit/encrypt/cipher', { plaintext });
          messages.push({ ...response, plaintext });
          if (before.some((one) => one.data.latest_version > response.data.key_version && isDurable(world, one)))
            fail('lost-write/transit', `encrypted with the old version ${response.data.key_version}`);
          const { ciphertext } = response.data;
          if ((await other.call('write', 'transit/decrypt/cipher', { ciphertext })).ok) fail('transit/other-namespace');
        },
        decrypt: (random) => decrypt(pickRecent(random, messages)),
        rotate: async () => {
          latest.push(await write<Key>('transit/keys/cipher/rotate'));
          const versions = latest.filter((one) => isDurable(world, one)).map(({ data }) => data.latest_version);
          if (new Set(versions).size < versions.length) fail('lost-write/transit', `rotated to ${versions.join()}`);
        },
        setMinimum: async (random) => {
          const min = Math.max(1, (await readVersion(world, 'cipher')) - random.pick([0, 1, 3, 9]));
          const settings = { min_decryption_version: min, min_encryption_version: min };
          await minimum.write(min, () => call('write', 'transit/keys/cipher/config', settings));
          if (random.chance(0.3)) await write('transit/keys/cipher/trim', { min_available_version: min });
          await Promise.all(messages.slice(-3).map(decrypt));
        },
        sign: (random) => (random.chance(0.2) ? write('transit/keys/signer/rotate') : sign(world)),
      },
      eachRound: { runScript: scripts.run },
      check: () => Promise.all(messages.slice(-10).map(decrypt)),
      finish: () => checkRotation(world).then(scripts.finish),
    };
  },
};

const readVersion = async ({ read }: World, name: string) =>
  (await read<Key>(`transit/keys/${name}`)).data.latest_version;

async function checkRotation(world: World): Promise<void> {
  const before = await readVersion(world, 'signer');
  const hasRotated = async () => (await readVersion(world, 'signer')) > before;
  if (!(await world.eventually(hasRotated, 25 * minuteMs))) world.fail('transit/stops-rotating');
}

async function sign(world: World): Promise<void> {
  const signed = await world.write<Output>('transit/sign/signer', { input: btoa('text') });
  const key = (await world.read<Key>('transit/keys/signer')).data.keys[signed.data.key_version]?.public_key ?? '';
  const signature = Buffer.from(signed.data.signature.replace(/.*:/, ''), 'base64');
  if (isDurable(world, signed) && !verify('sha256', Buffer.from('text'), key, signature))
    world.fail('transit/signature');
}
