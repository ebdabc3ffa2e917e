/**
 * A certificate's policy extensions. OIDs are hex-encoded DER. The numeric constraints are `Infinity` if the
 * certificate does not set them.
 */
export interface PolicyExtensions {
  readonly policies: ReadonlySet<string>;
  readonly mappings: readonly { readonly from: string; readonly to: string }[];
  readonly requireExplicitPolicy: number;
  readonly inhibitPolicyMapping: number;
  readonly inhibitAnyPolicy: number;
}

/** The anyPolicy OID (2.5.29.32.0) as hex DER. */
const anyPolicy = '0604551d2000';

/**
 * Reports whether a chain satisfies its certificate policy constraints (RFC 5280 §6.1.3 to §6.1.5). The chain starts
 * with the leaf. The trust anchor's constraints also apply. No specific policy is required.
 *
 * Tracks only the deepest level of the RFC's policy tree, because the full tree can grow exponentially (RFC 9618).
 */
export function satisfiesCertificatePolicies(
  chain: readonly { readonly policy: PolicyExtensions; readonly isSelfIssued: boolean }[],
): boolean {
  const [anchor, ...path] = chain.toReversed();
  if (anchor === undefined) return false;
  let { requireExplicitPolicy, inhibitPolicyMapping, inhibitAnyPolicy } = anchor.policy;
  let expected = new Set([anyPolicy]);
  for (const [index, { policy, isSelfIssued }] of path.entries()) {
    const isLeaf = index === path.length - 1;
    const step = isSelfIssued && !isLeaf ? 0 : 1;
    expected = matchPolicies(expected, policy.policies, inhibitAnyPolicy > 0 || step === 0);
    if (!isLeaf) {
      if (policy.mappings.some(({ from, to }) => from === anyPolicy || to === anyPolicy)) return false;
      mapPolicies(expected, policy.mappings, inhibitPolicyMapping > 0);
    }
    requireExplicitPolicy = Math.min(requireExplicitPolicy - step, policy.requireExplicitPolicy);
    inhibitPolicyMapping = Math.min(inhibitPolicyMapping - step, policy.inhibitPolicyMapping);
    inhibitAnyPolicy = Math.min(inhibitAnyPolicy - step, policy.inhibitAnyPolicy);
  }
  return requireExplicitPolicy > 0 || expected.size > 0;
}

/** Returns the policies that remain valid after processing one certificate (RFC 5280 §6.1.3 (d) and (e)). */
function matchPolicies(expected: ReadonlySet<string>, asserted: ReadonlySet<string>, allowsAny: boolean): Set<string> {
  const matched = [...asserted].filter((id) => id !== anyPolicy && (expected.has(id) || expected.has(anyPolicy)));
  return new Set(allowsAny && asserted.has(anyPolicy) ? [...matched, ...expected] : matched);
}

/** Applies policy mappings to `valid` in place (RFC 5280 §6.1.4 (b)). */
function mapPolicies(valid: Set<string>, mappings: PolicyExtensions['mappings'], allowsMapping: boolean): void {
  const applicable = mappings.filter(({ from }) => valid.has(from) || valid.has(anyPolicy));
  for (const { from } of applicable) valid.delete(from);
  if (allowsMapping) for (const { to } of applicable) valid.add(to);
}
