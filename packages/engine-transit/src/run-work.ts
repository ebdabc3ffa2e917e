import type { Call } from '@lockstep/contract/engine';
import { checkSignature, decryptRsa, generateAsymmetricKeyPair, makeSignature } from './heavy-work.ts';
import { isSlhDsa } from './key-types.ts';
import { eventLoopBlockingMicrosecondsMax } from './limits.ts';

interface CryptoOperations {
  readonly makeSignature: typeof makeSignature;
  readonly checkSignature: typeof checkSignature;
  readonly decryptRsa: typeof decryptRsa;
  readonly generateAsymmetricKeyPair: typeof generateAsymmetricKeyPair;
}
const operations: CryptoOperations = { makeSignature, checkSignature, decryptRsa, generateAsymmetricKeyPair };

/**
 * Runs an operation inline, or in a worker thread if its estimated `microseconds` would block the event loop for too
 * long. Operations with an RSA private key always use a worker thread.
 */
export async function runCryptoOperation<N extends keyof CryptoOperations>(
  call: Pick<Call, 'offload'>,
  name: N,
  argument: Parameters<CryptoOperations[N]>[0],
  microseconds: number,
): Promise<ReturnType<CryptoOperations[N]>> {
  const run: (argument: never) => unknown = operations[name];
  const usesRsaPrivateKey = name !== 'checkSignature' && 'key' in argument && argument.key.asymmetricKeyType === 'rsa';
  if (microseconds <= eventLoopBlockingMicrosecondsMax && !usesRsaPrivateKey)
    return run(argument as never) as ReturnType<CryptoOperations[N]>;
  return await call.offload({
    module: new URL('./heavy-work.ts', import.meta.url),
    exportName: name,
    argument,
    isSlow: isSlow(name, argument),
    isShort: usesRsaPrivateKey,
  });
}

/**
 * Returns true for SLH-DSA key generation and signing, which can take seconds. Verification takes only milliseconds.
 */
function isSlow(
  name: keyof CryptoOperations,
  argument: Parameters<CryptoOperations[keyof CryptoOperations]>[0],
): boolean {
  return name !== 'checkSignature' && isSlhDsa('key' in argument ? argument.key.asymmetricKeyType : argument.type);
}
