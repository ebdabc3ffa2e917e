/** Each tier includes the tiers before it. */
export const tiers = ['quick', 'gate', 'full', 'long'] as const;
export type Tier = (typeof tiers)[number];

/** `namespaces` is the right to create network and mount namespaces. Each privilege implies those before it. */
export type Privilege = 'linux' | 'namespaces' | 'root';

export interface Step {
  readonly name: string;
  /** The group of steps that one CI job runs. */
  readonly part: string;
  /** The first tier that runs the step. The result of a `separate` step is shown, but no tier requires it. */
  readonly tier: Tier | 'separate';
  /** A shell command. `$SEED` is derived from the tree's hash, so that failures are reproducible. */
  readonly command: string;
  /** The time limit, which only detects a hang. */
  readonly limitMinutes: number;
  /** Names from the catalog in `.ci/install-tools`. */
  readonly tools: readonly string[];
  readonly privilege?: Privilege | undefined;
  /** True if the step uses every core, so that no other step may run at the same time. */
  readonly isAlone?: boolean;
  /** True if the step runs `npm pack`, which replaces package.json files and restores them. It also runs alone. */
  readonly buildsRelease?: boolean;
}

/**
 * Selects steps by `[TIER] [NAME…]`, in the table's order. The default tier is `full`.
 * A part stands for its steps in the tier, or for all its steps if the tier has none of them.
 *
 * @throws If a name is neither a step nor a part.
 */
export function selectSteps(steps: readonly Step[], args: readonly string[]): readonly Step[] {
  const tier = tiers.find((name) => name === args[0]);
  const names = tier === undefined ? args : args.slice(1);
  const included: readonly string[] = tiers.slice(0, tiers.indexOf(tier ?? 'full') + 1);
  const isInTier = (step: Step): boolean => included.includes(step.tier);
  if (names.length === 0) return steps.filter(isInTier);
  const selected = names.flatMap((name) => {
    const named = steps.filter((step) => step.name === name || step.part === name);
    if (named.length === 0) throw new Error(`unknown part or step "${name}"; see .ci/run --list long`);
    return named.some(isInTier) ? named.filter(isInTier) : named;
  });
  return steps.filter((step) => selected.includes(step));
}
