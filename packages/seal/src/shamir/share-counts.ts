import { LockstepError } from '@lockstep/contract/errors';

/** Maximum number of Shamir shares. The x coordinate is one byte, and x = 0 is the secret itself. */
const shamirSharesMax = 255;

/** Validates `secret_shares` and `secret_threshold` by Vault's rules. Throws `invalid-input` on a violation. */
export function checkShareCounts({ shares, threshold }: { readonly shares: number; readonly threshold: number }): void {
  const requireValid = (condition: boolean, message: string): void => {
    if (!condition) throw new LockstepError('invalid-input', message);
  };
  requireValid(
    Number.isInteger(shares) && shares >= 1 && shares <= shamirSharesMax,
    `secret_shares must be between 1 and ${shamirSharesMax}, not ${shares}`,
  );
  requireValid(
    Number.isInteger(threshold) && threshold >= 1 && threshold <= shares,
    `secret_threshold must be between 1 and secret_shares (${shares}), not ${threshold}`,
  );
  requireValid(
    threshold > 1 || shares === 1,
    `secret_threshold must be greater than 1 when secret_shares is ${shares}`,
  );
}
