// Rules that keep one declaration or effect in each statement. They need the syntax tree, unlike a text search.
// The linter's `no-sequences` and `one-var` cover commas between expressions and between declarations.
import { type ESTree, parseSync, Visitor } from 'rolldown/utils';
import { getLineNumber, type SourceFile } from '../../scripts/source-tree.ts';

/** The part of a file that breaks a rule. */
interface Finding {
  readonly line: number;
  readonly what: string;
}

/** Finds `const [a, b] = [x, y]` and `[a, b] = [x, y]`. A swap is allowed, because it needs a variable otherwise. */
export function findTupleAssignments(file: SourceFile): readonly Finding[] {
  // Parsing is slow, so skip a file that assigns no array literal to a pattern or to a typed pattern.
  if (!/\](:[^=]*(=>[^=]*)*)? =\s+\[/.test(file.bare)) return [];
  const found: Finding[] = [];
  const visitor = new Visitor({
    VariableDeclarator(node) {
      if (node.id.type !== 'ArrayPattern' || node.init === null) return;
      if (listPairedValues(node.id, node.init) !== undefined) found.push(describeNode(file, node));
    },
    AssignmentExpression(node) {
      if (node.left.type !== 'ArrayPattern') return;
      const values = listPairedValues(node.left, node.right);
      if (values !== undefined && !isSwap(file, node.left.elements, values)) found.push(describeNode(file, node));
    },
  });
  visitor.visit(parseSync(file.path, file.text).program);
  return found;
}

/** The expressions that `void` may not hide. `void call()` is allowed: it marks a result as deliberately unused. */
const effectTypes: ReadonlySet<string> = new Set([
  'AssignmentExpression',
  'AwaitExpression',
  'ConditionalExpression',
  'LogicalExpression',
  'UpdateExpression',
]);

/** Finds `void (x = y)`, `void count++`, `void (await call())` and `void (isOpen && close())`. */
export function findVoidEffects(file: SourceFile): readonly Finding[] {
  if (!/\bvoid (\(|await|.*(\+\+|--))/.test(file.bare)) return [];
  const found: Finding[] = [];
  const visitor = new Visitor({
    UnaryExpression(node) {
      if (node.operator === 'void' && effectTypes.has(unwrap(node.argument).type)) found.push(describeNode(file, node));
    },
  });
  visitor.visit(parseSync(file.path, file.text).program);
  return found;
}

type Elements = readonly (ESTree.Span | null)[];

/** Returns the values that an array literal pairs with the pattern's names, or undefined if it is used as a list. */
function listPairedValues(
  pattern: ESTree.ArrayPattern | ESTree.ArrayAssignmentTarget,
  value: ESTree.Expression,
): Elements | undefined {
  const literal = unwrap(value);
  if (literal.type !== 'ArrayExpression') return undefined;
  const hasSpread = literal.elements.some((element) => element?.type === 'SpreadElement');
  const hasRest = pattern.elements.some((element) => element?.type === 'RestElement');
  return hasSpread || hasRest ? undefined : literal.elements;
}

/** Reports whether a value reads a target that comes before it. */
function isSwap({ bare }: SourceFile, targets: Elements, values: Elements): boolean {
  // A space surrounds each name, so that `count` does not match `countMax`.
  const getText = (node: ESTree.Span | null): string =>
    node === null ? '' : bare.slice(node.start, node.end).replaceAll(/[\w$]+/g, ' $& ');
  return targets.some(
    (target, index) =>
      target !== null && values.slice(index + 1).some((value) => getText(value).includes(getText(target))),
  );
}

/** Removes parentheses and `as` from around an expression. */
function unwrap(node: ESTree.Expression): ESTree.Expression {
  return node.type === 'ParenthesizedExpression' || node.type === 'TSAsExpression' ? unwrap(node.expression) : node;
}

function describeNode({ text }: SourceFile, { start, end }: ESTree.Span): Finding {
  return { line: getLineNumber(text, start), what: text.slice(start, end).split('\n')[0] ?? '' };
}
