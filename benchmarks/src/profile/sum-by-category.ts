import type { Profiler } from 'node:inspector';
import { isIgnoredFrame, type ProfileCategory, categorizeFrame } from './parts.ts';

/** Fraction of busy time (0 to 1) per category. */
export type CpuFractionByCategory = ReadonlyMap<ProfileCategory, number>;

/** Sums a profile's self time by category. A function's category comes from its module, or else from its caller. */
export function sumCpuTimeByCategory(profile: Profiler.Profile): CpuFractionByCategory {
  const categoryByNode = categorizeNodes(profile.nodes);
  const microseconds = new Map<ProfileCategory, number>();
  let total = 0;
  profile.samples?.forEach((node, at) => {
    const category = categoryByNode.get(node);
    if (category === undefined) return;
    const spent = profile.timeDeltas?.[at] ?? 0;
    total += spent;
    microseconds.set(category, (microseconds.get(category) ?? 0) + spent);
  });
  return new Map([...microseconds].map(([category, spent]) => [category, spent / total]));
}

/** Returns categories by profile node ID, omitting idle and inspector frames. */
function categorizeNodes(nodes: readonly Profiler.ProfileNode[]): ReadonlyMap<number, ProfileCategory> {
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const found = new Map<number, ProfileCategory>();
  const root = nodes[0];
  const waiting: { readonly node: Profiler.ProfileNode; readonly callers: ProfileCategory | undefined }[] =
    root === undefined ? [] : [{ node: root, callers: undefined }];
  for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
    const category = categorizeFrame(next.node.callFrame, next.callers);
    if (!isIgnoredFrame(next.node.callFrame)) found.set(next.node.id, category ?? 'other');
    for (const id of next.node.children ?? []) {
      const node = byId.get(id);
      if (node !== undefined) waiting.push({ node, callers: category });
    }
  }
  return found;
}
