import { canPatternsOverlap } from '@lockstep/policy/pattern-overlap';
import { parsePathPattern, type PathPattern, type Rule } from '@lockstep/policy/rule';
import type { Scope } from '../../../../request/scope.ts';
import { listOwnGroupIds } from './access-rules.ts';
import { listFolders } from './engine-objects.ts';
import { listRulesBelow } from './evaluate-use.ts';
import type { Candidate } from './holders.ts';
import { mayAllow } from './request-rules.ts';
import type { Step } from './steps.ts';
import type { Access } from './subjects.ts';

/**
 * Selects the steps of one namespace that a principal may be able to take, so that a report need not check each pair.
 */
export class StepIndex<S extends Step> {
  readonly #scope: Scope;
  readonly #pace: () => Promise<void>;
  /** The steps by the innermost literal folder of their paths, and by each folder above it. */
  readonly #byFolder = new Map<string, S[]>();
  readonly #byAncestor = new Map<string, S[]>();
  readonly #byOpenTo = new Map<string, S[]>();
  readonly #byRule = new Map<string, readonly S[]>();

  constructor(scope: Scope, pace: () => Promise<void>) {
    this.#scope = scope;
    this.#pace = pace;
  }

  /** Add all steps before the first query, because the results are cached. */
  async add(steps: readonly S[]): Promise<void> {
    for (const step of steps) {
      await this.#pace();
      const folders = step.openTo === undefined ? listLiteralFolders(this.#getPattern(step)) : [];
      for (const folder of folders) append(folder === folders.at(-1) ? this.#byFolder : this.#byAncestor, folder, step);
      if (step.openTo !== undefined) append(this.#byOpenTo, step.openTo, step);
    }
  }

  /** The distinct values of `Step.openTo`. */
  get openTo(): ReadonlySet<string> {
    return new Set(this.#byOpenTo.keys());
  }

  /** Yields the steps that are open to a principal, and those that one of its rules matches. A step can repeat. */
  async *iterate(access: Access, role: Candidate['role']): AsyncGenerator<S> {
    const rolePaths = role?.mount.namespace === this.#scope.id ? [role.path] : [];
    for (const key of [...rolePaths, ...listOwnGroupIds(access)]) yield* this.#byOpenTo.get(key) ?? [];
    for (const layer of access.grants)
      for (const rule of listRulesBelow(access, layer, '')) yield* await this.listMatches(layer.scope, rule);
  }

  /** Lists the steps that a rule of the namespace `home` may allow. */
  async listMatches(home: Scope, rule: Pick<Rule, 'pattern' | 'capabilities'>): Promise<readonly S[]> {
    await this.#pace();
    const key = `${[...rule.capabilities].join()} ${home.path}${rule.pattern.text}`;
    const cached = this.#byRule.get(key);
    if (cached !== undefined) return cached;
    const pattern = parsePathPattern(home.path + rule.pattern.text);
    const folders = listLiteralFolders(pattern);
    const matches: S[] = [];
    for (const steps of [...folders.map((one) => this.#byFolder.get(one)), this.#byAncestor.get(folders.at(-1) ?? '')])
      for (const step of steps ?? []) {
        await this.#pace();
        if (mayAllow(rule, step) && canPatternsOverlap(pattern, this.#getPattern(step))) matches.push(step);
      }
    this.#byRule.set(key, matches);
    return matches;
  }

  #getPattern({ path }: Step): PathPattern {
    return parsePathPattern(this.#scope.path + path);
  }
}

function append<T>(lists: Map<string, T[]>, key: string, item: T): void {
  if (lists.get(key)?.push(item) === undefined) lists.set(key, [item]);
}

/**
 * Lists the folders above a pattern's first wildcard, starting with the empty one. An exact path counts as a folder.
 */
function listLiteralFolders({ stem, firstWildcardAt }: PathPattern): readonly string[] {
  return ['', ...listFolders(`${stem}/`.slice(0, firstWildcardAt).toLowerCase())];
}
