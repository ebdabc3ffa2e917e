// Seeds this thread's OpenSSL generators. That covers random bytes, key generation, ECDSA nonces and PSS salts.
import assert from 'node:assert';
import crypto, { type webcrypto } from 'node:crypto';
import koffi from 'koffi';
import { delay, loop } from './virtual-time.ts';

const executable = koffi.load(null);
const fetchAlgorithm = executable.func('void *EVP_RAND_fetch(void *, str, str)');
const createContext = executable.func('void *EVP_RAND_CTX_new(void *, void *)');
const instantiate = executable.func('int EVP_RAND_instantiate(void *, uint, int, str, size_t, void *)');
const createBuilder = executable.func('void *OSSL_PARAM_BLD_new()');
const pushNumber = executable.func('int OSSL_PARAM_BLD_push_uint(void *, void *, uint)');
const pushText = executable.func('int OSSL_PARAM_BLD_push_utf8_string(void *, void *, void *, size_t)');
const pushBytes = executable.func('int OSSL_PARAM_BLD_push_octet_string(void *, void *, void *, size_t)');
const toParameters = executable.func('void *OSSL_PARAM_BLD_to_param(void *)');
const copyText = executable.func('void *strdup(str)');

/** Replaces both generators with a CTR-DRBG (NIST SP 800-90A) that depends only on `seed`. */
export function seedEntropy(seed: number): void {
  for (const kind of ['public', 'private']) {
    const fixed = { strength: 256, test_entropy: 'e'.repeat(48), test_nonce: 'n'.repeat(16) };
    const source = createGenerator('TEST-RAND', null, '', fixed);
    const settings = { cipher: 'AES-256-CTR', reseed_requests: 0, reseed_time_interval: 0 };
    const generator = createGenerator('CTR-DRBG', source, `${kind} ${seed}`, settings);
    assert(executable.func(`int RAND_set0_${kind}(void *, void *)`)(null, generator));
  }
}

function createGenerator(name: string, parent: unknown, label: string, settings: object): unknown {
  const builder = createBuilder();
  for (const [key, value] of Object.entries(settings)) {
    if (typeof value === 'number') pushNumber(builder, copyText(key), value);
    else (key === 'cipher' ? pushText : pushBytes)(builder, copyText(key), copyText(value), value.length);
  }
  const generator = createContext(fetchAlgorithm(null, name, null), parent);
  assert(instantiate(generator, 256, 0, label, label.length, toParameters(builder)), name);
  return generator;
}

const poolDelayMs = 0.2;

/** Replaces the functions that cache entropy across seeds, or that would run in the thread pool. */
export function installCrypto(): void {
  const { randomUUID, sign, verify } = crypto;
  Math.random = () => loop.random.fraction();
  Object.assign(crypto, {
    randomUUID: () => randomUUID({ disableEntropyCache: true }),
    randomInt: (first: number, second?: number) => {
      const [min, max] = second === undefined ? [0, first] : [first, second];
      return min + (crypto.randomBytes(6).readUIntLE(0, 6) % (max - min));
    },
    sign: withVirtualCallback(sign),
    verify: withVirtualCallback(verify),
    pbkdf2: withVirtualCallback(crypto.pbkdf2Sync),
  });
  // `KeyObject.from` warns about keys that are not extractable.
  process.noDeprecation = true;
  Object.assign(crypto.subtle, {
    sign: (algorithm: Algorithm, key: webcrypto.CryptoKey, data: Uint8Array) =>
      delay(poolDelayMs).then(() => sign(getHash(algorithm, key), data, toKeyInput(algorithm, key))),
    verify: (algorithm: Algorithm, key: webcrypto.CryptoKey, signature: Uint8Array, data: Uint8Array) =>
      delay(poolDelayMs).then(() =>
        key.type === 'secret'
          ? crypto
              .createHmac(getHash(algorithm, key) ?? '', crypto.KeyObject.from(key))
              .update(data)
              .digest()
              .equals(signature)
          : verify(getHash(algorithm, key), data, toKeyInput(algorithm, key), signature),
      ),
  });
}

function withVirtualCallback(run: (...args: never[]) => unknown): (...args: never[]) => unknown {
  return (...args) => {
    const done: unknown = args.at(-1);
    if (typeof done !== 'function') return run(...args);
    return void delay(poolDelayMs)
      .then(() => run(...args.slice(0, -1)))
      .then(
        (result) => done(null, result),
        (error: unknown) => done(error),
      );
  };
}

type Algorithm = { readonly hash?: string; readonly saltLength?: number };

function getHash({ hash }: Algorithm, key: webcrypto.CryptoKey): string | undefined {
  const own: Partial<webcrypto.RsaHashedKeyAlgorithm> = key.algorithm;
  return (hash ?? own.hash?.name)?.replace('-', '');
}

function toKeyInput({ saltLength }: Algorithm, key: webcrypto.CryptoKey): crypto.SignKeyObjectInput {
  const pss = saltLength === undefined ? {} : { saltLength, padding: crypto.constants.RSA_PKCS1_PSS_PADDING };
  return { key: crypto.KeyObject.from(key), dsaEncoding: 'ieee-p1363', ...pss };
}
