// Checks a CEL program's references when the role is written, so that errors surface before the first issuance.
import type { parse } from '@bufbuild/cel';
import type { Registry } from '@bufbuild/protobuf';
import { celNamespace } from './messages.ts';

type Expression = ReturnType<typeof parse>['expr'];

interface Scope {
  readonly identifiers: ReadonlySet<string>;
  readonly messages: Registry;
}

/** Built-in CEL types and namespaces, and the PKI enums. */
const types =
  'int uint double bool string bytes list map null_type type google openbao KeyUsage ExtKeyUsage math optional'.split(
    ' ',
  );

/** Throws on the first unknown identifier, message type or field. */
export function checkCelReferences(label: string, expression: Expression | undefined, scope: Scope): true {
  const visit = (inner: Expression | undefined, innerScope: Scope = scope): true =>
    checkCelReferences(label, inner, innerScope);
  const kind = expression?.exprKind;
  switch (kind?.case) {
    case 'identExpr': {
      const identifier = kind.value.name.replace(/^\./, '');
      if (scope.identifiers.has(identifier) || types.includes(identifier) || identifier.startsWith('@')) return true;
      throw new Error(`${label}: undeclared reference to '${identifier}'`);
    }
    case 'selectExpr':
      return visit(kind.value.operand);
    case 'callExpr':
      for (const argument of kind.value.args) visit(argument);
      return visit(kind.value.target);
    case 'listExpr':
      for (const element of kind.value.elements) visit(element);
      return true;
    case 'structExpr':
      return checkMessage(label, kind.value, scope);
    case 'comprehensionExpr': {
      const { iterRange, accuInit, loopCondition, loopStep, result, iterVar, accuVar } = kind.value;
      const inner: Scope = { ...scope, identifiers: new Set([...scope.identifiers, iterVar, accuVar]) };
      visit(iterRange);
      visit(accuInit);
      for (const part of [loopCondition, loopStep, result]) visit(part, inner);
      return true;
    }
    default:
      return true;
  }
}

type Struct = Extract<Expression['exprKind'], { readonly case: 'structExpr' }>['value'];

function checkMessage(label: string, { messageName, entries }: Struct, scope: Scope): true {
  const name = messageName.replace(/^\./, '');
  const message = scope.messages.getMessage(`${celNamespace}.${name}`) ?? scope.messages.getMessage(name);
  if (name !== '' && message === undefined) throw new Error(`${label}: unknown message type ${name}`);
  for (const { keyKind, value } of entries) {
    if (keyKind.case === 'mapKey') checkCelReferences(label, keyKind.value, scope);
    else if (message !== undefined && !message.fields.some((field) => field.name === keyKind.value))
      throw new Error(`${label}: ${name} has no field ${keyKind.value} for leaf certificates`);
    checkCelReferences(label, value, scope);
  }
  return true;
}
