import type { TemplateRule } from './compile.ts';
import { type PathPattern, parsePathPattern } from './rule.ts';

/**
 * Reports whether two patterns can apply to one request. Like the ACL, it ignores letter case and the trailing slash of
 * a list.
 */
export function canPatternsOverlap(a: PathPattern, b: PathPattern): boolean {
  return listSpellings(a).some((left) =>
    listSpellings(b).some((right) => {
      if (left.length !== right.length && !(left.length < right.length ? a : b).isPrefix) return false;
      return left.every((one, at) => {
        const other = right[at];
        if (other === undefined || one === other || one === '+' || other === '+') return true;
        return (
          (a.isPrefix && at === left.length - 1 && other.startsWith(one)) ||
          (b.isPrefix && at === right.length - 1 && one.startsWith(other))
        );
      });
    }),
  );
}

function listSpellings({ stem, firstWildcardAt }: PathPattern): readonly (readonly string[])[] {
  const segments = stem.toLowerCase().split('/');
  return Number.isFinite(firstWildcardAt) || stem.endsWith('/') ? [segments] : [segments, [...segments, '']];
}

/** Returns a pattern that matches every expansion of a template. */
export function getTemplateBound({ text }: TemplateRule): PathPattern {
  return parsePathPattern(`${text.slice(0, text.indexOf('{{'))}*`);
}

/** Returns the pattern that a template would have for an identity whose attributes are the segments of `path`. */
export function fitTemplateToPath(rule: TemplateRule, path: string): PathPattern {
  const bound = getTemplateBound(rule);
  if (rule.allowsSlashes) return bound;
  const text = rule.template.map((part) => (typeof part === 'string' ? part : '\0')).join('');
  const { stem, isPrefix } = parsePathPattern(text);
  const wanted = path.split('/');
  const segments = stem.split('/').map((segment, at, all) => {
    const literals = segment.split('\0');
    const value = wanted[at] ?? '';
    const end = isPrefix && at === all.length - 1 ? '' : (literals.at(-1) ?? '');
    const fits = literals.length > 1 && value !== '' && value.startsWith(literals[0] ?? '') && value.endsWith(end);
    return fits ? value : segment;
  });
  return parsePathPattern(`${segments.join('/')}${isPrefix ? '*' : ''}`);
}

/**
 * Returns a path below `folder` that the pattern matches, if it matches any.
 * No rule names the parts that fill its wildcards.
 */
export function buildSamplePath({ stem, isPrefix }: PathPattern, folder: string): string {
  const known = folder.split('/').slice(0, -1);
  const rest = stem.split('/').slice(known.length);
  return `${folder}${rest.map((segment) => (segment === '+' ? '\0' : segment)).join('/')}${isPrefix ? '\0' : ''}`;
}
