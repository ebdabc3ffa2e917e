// Checks a CEL program's references when the role is written, so that errors surface before the first issuance.
import type { parse } from '@bufbuild/cel';
import type { Registry } from '@bufbuild/protobuf';
import { celNamespace } from './messages.ts';

type Expression = ReturnType<typeof parse>['expr'];

interface Scope {
  readonly words: ReadonlySet<string>;
  readonly messages: Registry;
}

/** Built-in CEL types and namespaces, and the PKI enums. */
const types =
  'int uint double bool string bytes list map null_type type google openbao KeyUsage ExtKeyUsage math optional'.split(
    ' ',
  );

/** Throws on the first unknown identifier, message type or field. */
export function checkWords(what: string, expression: Expression | undefined, scope: Scope): true {
  const within = (inner: Expression | undefined, wider: Scope = scope): true => checkWords(what, inner, wider);
  const kind = expression?.exprKind;
  switch (kind?.case) {
    case 'identExpr': {
      const word = kind.value.name.replace(/^\./, '');
      if (scope.words.has(word) || types.includes(word) || word.startsWith('@')) return true;
      throw new Error(`${what}: undeclared reference to '${word}'`);
    }
    case 'selectExpr':
      return within(kind.value.operand);
    case 'callExpr':
      for (const argument of kind.value.args) within(argument);
      return within(kind.value.target);
    case 'listExpr':
      for (const element of kind.value.elements) within(element);
      return true;
    case 'structExpr':
      return checkMessage(what, kind.value, scope);
    case 'comprehensionExpr': {
      const { iterRange, accuInit, loopCondition, loopStep, result, iterVar, accuVar } = kind.value;
      const inner = { ...scope, words: new Set([...scope.words, iterVar, accuVar]) };
      within(iterRange);
      within(accuInit);
      for (const part of [loopCondition, loopStep, result]) within(part, inner);
      return true;
    }
    default:
      return true;
  }
}

type Struct = Extract<Expression['exprKind'], { readonly case: 'structExpr' }>['value'];

function checkMessage(what: string, { messageName, entries }: Struct, scope: Scope): true {
  const name = messageName.replace(/^\./, '');
  const message = scope.messages.getMessage(`${celNamespace}.${name}`) ?? scope.messages.getMessage(name);
  if (name !== '' && message === undefined) throw new Error(`${what}: unknown message type ${name}`);
  for (const { keyKind, value } of entries) {
    if (keyKind.case === 'mapKey') checkWords(what, keyKind.value, scope);
    else if (message !== undefined && !message.fields.some((field) => field.name === keyKind.value))
      throw new Error(
        `${what}: ${name} has no field ${keyKind.value} for leaf certificates`,
      );
    checkWords(what, value, scope);
  }
  return true;
}
