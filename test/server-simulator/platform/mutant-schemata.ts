// Loads many mutants into one process (Untch et al., "Mutation Analysis Using Mutant Schemata", 1993).
import { type ESTree, parseSync, Visitor } from 'rolldown/utils';
import { applyPatches, patchSources, type SourcePatch } from '../../support/patch-sources.ts';
import type { ServerMutant } from '../mutant.ts';

/** Each mutant takes effect while `globalThis.activeMutant` is its name. */
export function installMutants(mutants: readonly ServerMutant[]): void {
  const named = mutants.flatMap(({ name, patches }) => patches.map((patch) => ({ ...patch, name })));
  patchSources(named, insertBranches);
}

/** Starts the innermost function around each patch with a branch to a patched copy of its body. */
function insertBranches(source: string, patches: readonly (SourcePatch & { readonly name: string })[]): string {
  const bodies: ESTree.Node[] = [];
  const add = ({ body }: { body: ESTree.Node | null }): unknown => body && bodies.push(body);
  const visitor = new Visitor({ FunctionDeclaration: add, FunctionExpression: add, ArrowFunctionExpression: add });
  visitor.visit(parseSync('module.ts', source).program);
  const contains = ({ start, end }: ESTree.Node, { from }: SourcePatch): boolean =>
    start <= source.indexOf(from) && source.indexOf(from) + from.length <= end;
  const branches = patches.map((patch) => {
    const body = bodies.findLast((one) => contains(one, patch));
    if (body === undefined) throw new Error(`no function of ${patch.module} has the text that ${patch.name} changes`);
    const own = patches.filter((one) => one.name === patch.name && contains(body, one));
    const copy = applyPatches(source.slice(body.start, body.end), own);
    const isActive = `globalThis.activeMutant === '${patch.name}'`;
    return body.type === 'BlockStatement'
      ? { at: body.start + 1, text: `if (${isActive}) { ${copy} return; }` }
      : { at: body.start, text: `${isActive} ? (${copy}) : ` };
  });
  return branches
    .toSorted((a, b) => b.at - a.at)
    .reduce((patched, { at, text }) => patched.slice(0, at) + text + patched.slice(at), source);
}
