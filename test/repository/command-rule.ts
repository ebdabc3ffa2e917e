// Finds suggested commands that are built without the `shell` template of contract/src/base/command-line.ts.
import { type ESTree, parseSync, Visitor } from 'rolldown/utils';
import { getLineNumber, type SourceFile } from '../../scripts/source-tree.ts';

/** Stands for an inserted value in the text of a message. */
const value = '\0';
/** Labels in signed data and derived keys, which only look like commands. */
const labels = 'key check|root key|gathering|break-glass token|1';
const programs = 'lockstep|vault|journalctl|systemctl|loginctl|kubectl|chmod|chown|ls|df';
/** The words with which a sentence continues after a command. */
const proseWords = 'and|as|at|did|does|for|has|in|is|needs|on|or|shows|to|with';
const mentionsCommand = new RegExp(String.raw`(?:\b|\\n)(?:${programs})[ ']|formatSuggestedCommand`);
const commandWithValue = new RegExp(
  String.raw`(?<![\w./@-])(?:${programs})(?! (?:${labels}) )(?: (?!(?:${proseWords}) )[^\s\0"\x60();,]*[^\s\0"\x60();,.:])* (?:[^\s"\x60();,]*|\S*=")\0`,
);

/** Returns the lines on which a template, a `+` or a `join` inserts a value into a command. */
export function findUnquotedCommands(file: SourceFile): readonly number[] {
  // Parsing is slow, so skip a file that names no program.
  if (!mentionsCommand.test(file.text)) return [];
  const lines = new Set<number>();
  const tagged = new Set<ESTree.Span>();
  const check = (node: ESTree.Expression): void => {
    if (!tagged.has(node) && commandWithValue.test(toText(node))) lines.add(getLineNumber(file.text, node.start));
  };
  const visitor = new Visitor({
    TaggedTemplateExpression({ tag, quasi }) {
      if (tag.type === 'Identifier' && tag.name === 'shell') tagged.add(quasi);
    },
    TemplateLiteral: check,
    BinaryExpression: check,
    CallExpression(node) {
      check(node);
      if (passesOptionAsString(node)) lines.add(getLineNumber(file.text, node.start));
    },
  });
  visitor.visit(parseSync(file.path, file.text).program);
  return [...lines];
}

/** `formatSuggestedCommand` would print such an option as an operand. */
function passesOptionAsString({ callee, arguments: args }: ESTree.CallExpression): boolean {
  if (callee.type !== 'Identifier' || callee.name !== 'formatSuggestedCommand') return false;
  const list = args.at(-1);
  return list?.type === 'ArrayExpression' && list.elements.some((element) => toText(element).startsWith('-'));
}

function toText(node: ESTree.Expression | ESTree.SpreadElement | ESTree.PrivateIdentifier | null): string {
  if (node?.type === 'Literal') return String(node.value);
  if (node?.type === 'TemplateLiteral') return node.quasis.map((quasi) => quasi.value.cooked).join(value);
  if (node?.type === 'BinaryExpression' && node.operator === '+') return toText(node.left) + toText(node.right);
  if (node?.type !== 'CallExpression' || node.callee.type !== 'MemberExpression') return value;
  const { object, property } = node.callee;
  const isJoin =
    property.type === 'Identifier' && property.name === 'join' && toText(node.arguments[0] ?? null) === ' ';
  return isJoin && object.type === 'ArrayExpression' ? object.elements.map(toText).join(' ') : value;
}
