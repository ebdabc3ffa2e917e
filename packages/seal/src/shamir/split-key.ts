import { assert } from '@lockstep/contract/errors';
import { Secret } from '@lockstep/contract/secret';
import { symmetricKeyBytes } from '../keyring.ts';
import type { Random } from '../random.ts';
import { multiply, evaluatePolynomial, computeLagrangeWeights } from './field.ts';
import { checkShareCounts } from './share-counts.ts';
import { type Share, encodeShare } from './share.ts';

/**
 * Splits a wrapping key with Shamir's secret sharing, so that any `threshold` shares reconstruct it. Each key byte is
 * the constant term of a random polynomial. Throws `invalid-input` for invalid counts.
 */
export function splitKey(options: {
  readonly key: Secret;
  readonly shares: number;
  readonly threshold: number;
  readonly setId: Uint8Array;
  readonly random: Random;
}): readonly Secret[] {
  const { key, shares, threshold, setId, random } = options;
  checkShareCounts({ shares, threshold });
  assert(key.reveal().length === symmetricKeyBytes, `a wrapping key has ${symmetricKeyBytes} bytes`);
  const points = Array.from({ length: shares }, (_, at) => {
    const point = new Uint8Array(symmetricKeyBytes + 1);
    point[symmetricKeyBytes] = at + 1;
    return point;
  });
  const coefficients = new Uint8Array(threshold);
  for (const [at, byte] of key.reveal().entries()) {
    const randomCoefficients = random(threshold - 1);
    coefficients[0] = byte;
    coefficients.set(randomCoefficients, 1);
    randomCoefficients.fill(0);
    for (const point of points) point[at] = evaluatePolynomial(coefficients, point[symmetricKeyBytes] ?? 0);
  }
  coefficients.fill(0);
  return points.map((point) => encodeShare(point, setId));
}

/**
 * Reconstructs the key from exactly `threshold` shares of one set. The result can be verified only by unwrapping the
 * root key.
 */
export function combineShares(shares: readonly Share[]): Secret {
  assert(shares.length > 0, 'at least one share is combined');
  const weights = computeLagrangeWeights(shares.map(({ coordinate }) => coordinate));
  const key = Buffer.allocUnsafeSlow(symmetricKeyBytes).fill(0);
  shares.forEach(({ point }, which) => {
    const values = point.reveal();
    for (let at = 0; at < symmetricKeyBytes; at++)
      key[at] = (key[at] ?? 0) ^ multiply(values[at] ?? 0, weights[which] ?? 0);
  });
  return new Secret(key);
}
