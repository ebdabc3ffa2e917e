import { CaptureTag, ForTag, Output, type Template, type Token, toValueSync, TypeGuards } from 'liquidjs';
import type { TemplateFormat } from './file-spec.ts';
import { parseTemplate } from './parse-template.ts';

/**
 * Returns, for each source of a valid template, the fields without which it cannot render. A field is optional if it
 * has a `default`, or appears only in an assignment, a condition or the body of a condition or loop.
 */
export function listTemplateFields({ text, sourceNames }: TemplateFormat): readonly (readonly string[])[] {
  const paths = listRequiredPaths(parseTemplate(text, sourceNames), new Set());
  const fields = sourceNames?.map((name) => paths.flatMap(([root, field]) => (root === name ? (field ?? []) : [])));
  return (fields ?? [paths.flatMap(([field]) => field ?? [])]).map((names) => [...new Set(names)]);
}

/**
 * Returns the property paths that always run. A computed property is undefined.
 * Adds the assigned variables to `locals`.
 */
function listRequiredPaths(nodes: readonly Template[], locals: Set<string>): readonly (string | undefined)[][] {
  return nodes.flatMap((node) => {
    const own = listStrictOperands(node)
      .filter((token) => TypeGuards.isPropertyAccessToken(token))
      .map(({ props }) =>
        props.map((one) => (TypeGuards.isWordToken(one) || TypeGuards.isQuotedToken(one) ? one.content : undefined)),
      )
      .filter(([root = '']) => !locals.has(root));
    const inner = listRequiredPaths(node.children === undefined ? [] : toValueSync(node.children(false, true)), locals);
    for (const { content } of node.localScope?.() ?? []) locals.add(content);
    return node instanceof CaptureTag ? inner : own;
  });
}

function listStrictOperands(node: Template): readonly Token[] {
  if (node instanceof ForTag) return [node.collection];
  return node instanceof Output && node.value.filters[0]?.name !== 'default' ? node.value.initial.postfix : [];
}
