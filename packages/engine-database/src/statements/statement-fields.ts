import { fieldError } from '@lockstep/contract/errors';
import { type FieldSpec, textField } from '@lockstep/contract/fields';
import { statementLengthMax, statementListLengthMax, roleStatementsMax } from '../limits.ts';

const statement = textField({ description: '', default: '', max: statementLengthMax });

/** Declares a field that accepts one SQL statement or a list of them. A string is not split at commas. */
export function createStatementsField(description: string): FieldSpec<readonly string[] | undefined> {
  return {
    type: 'list',
    description,
    display: 'multiline',
    isRequired: false,
    initial: undefined,
    emptyValue: [],
    parse: (name, raw) => {
      const items: readonly unknown[] = Array.isArray(raw) ? raw : [raw];
      if (items.length > roleStatementsMax) throw fieldError(name, `must have at most ${roleStatementsMax} statements`);
      const statements = items.map((item) => statement.parse(name, item).trim()).filter((item) => item !== '');
      if (statements.join('').length > statementListLengthMax)
        throw fieldError(name, `must have at most ${statementListLengthMax} characters in total`);
      return statements;
    },
  };
}
