// Arithmetic in GF(2^8) with the polynomial x^8+x^4+x^3+x+1, as used by Vault's shares. To prevent timing and cache
// side channels (CVE-2023-25000), no branch or table lookup depends on a secret. Addition and subtraction are both XOR.

const polynomial = 0x11b;

export function multiply(a: number, b: number): number {
  let product = 0;
  let shifted = a;
  for (let bit = 0; bit < 8; bit++) {
    product ^= shifted & -((b >> bit) & 1);
    shifted = (shifted << 1) ^ (polynomial & -(shifted >> 7));
  }
  return product;
}

/** Returns the multiplicative inverse of `a`, or 0 if `a` is 0. */
export function inverse(a: number): number {
  // Since a^255 is 1, the inverse is a^254: the product of a^2, a^4, …, a^128.
  let power = a;
  let product = 1;
  for (let step = 0; step < 7; step++) {
    power = multiply(power, power);
    product = multiply(product, power);
  }
  return product;
}

/** Evaluates a polynomial at `x`. The coefficients start with the constant term. */
export function evaluatePolynomial(coefficients: Uint8Array, x: number): number {
  let value = 0;
  for (let at = coefficients.length - 1; at >= 0; at--) value = multiply(value, x) ^ (coefficients[at] ?? 0);
  return value;
}

/**
 * Returns the Lagrange basis coefficients for interpolating at x = 0. The coordinates `xs` must be distinct and
 * nonzero.
 */
export function computeLagrangeWeights(xs: readonly number[]): readonly number[] {
  return xs.map((x, at) =>
    xs.reduce((weight, other, against) => {
      // This branch is safe, because share indexes are not secret.
      return against === at ? weight : multiply(weight, multiply(other, inverse(x ^ other)));
    }, 1),
  );
}
