/**
 * Rules for generated passwords. A password uses the union of the charsets, and at least `minCount` characters of each.
 */
export interface PasswordPolicy {
  readonly length: number;
  readonly charsets: readonly { readonly characters: string; readonly minCount: number }[];
}

/** The policy used if none is specified. It matches Vault's and gives more than 110 bits of entropy. */
export const defaultPasswordPolicy: PasswordPolicy = {
  length: 20,
  charsets: [
    { characters: 'abcdefghijklmnopqrstuvwxyz', minCount: 1 },
    { characters: 'ABCDEFGHIJKLMNOPQRSTUVWXYZ', minCount: 1 },
    { characters: '0123456789', minCount: 1 },
    { characters: '-', minCount: 1 },
  ],
};

/**
 * Generates a password that satisfies `policy`. First picks the required number of characters from each charset. Then
 * fills the remaining length from all charsets, and shuffles the result.
 *
 * @param random - Source of cryptographically secure bytes.
 * @example
 * const password = generatePassword(call.random, defaultPasswordPolicy);
 */
export function generatePassword(random: (size: number) => Buffer, policy: PasswordPolicy): string {
  const randomBelow = createUniformSampler(random);
  const pick = (characters: readonly string[], count: number): readonly string[] =>
    Array.from({ length: count }, () => characters[randomBelow(characters.length)] ?? '');
  const sampled = policy.charsets.flatMap(({ characters, minCount }) => pick(Array.from(characters), minCount));
  const alphabet = [...new Set(policy.charsets.flatMap(({ characters }) => Array.from(characters)))];
  const password = [...sampled, ...pick(alphabet, policy.length - sampled.length)];
  for (let last = password.length - 1; last > 0; last--) {
    const other = randomBelow(last + 1);
    [password[last], password[other]] = [password[other] ?? '', password[last] ?? ''];
  }
  return password.join('');
}

/** Returns a function that generates uniformly distributed integers in [0, bound). */
function createUniformSampler(random: (size: number) => Buffer): (bound: number) => number {
  let pool: Buffer = Buffer.alloc(0);
  const next = (): number => {
    if (pool.length < 4) pool = random(256);
    const sampled = pool.readUInt32LE(0);
    pool = pool.subarray(4);
    return sampled;
  };
  return (bound) => {
    // Reject values beyond the largest multiple of `bound` to avoid modulo bias.
    const limit = 2 ** 32 - (2 ** 32 % bound);
    for (;;) {
      const sampled = next();
      if (sampled < limit) return sampled % bound;
    }
  };
}
