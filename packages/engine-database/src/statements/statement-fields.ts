import { fieldError } from '@lockstep/contract/errors';
import { type FieldSpec, textField } from '@lockstep/contract/fields';

/** Maximum statements in each of a role's statement lists. */
const roleStatementsMax = 100;
/** Maximum characters per SQL statement, enough for a long PL/pgSQL block. */
const statementLengthMax = 64 * 1024;
/**
 * Maximum characters in one list of statements. Substituting placeholders blocks the event loop for up to 0.5 µs per
 * character.
 */
const statementListLengthMax = 128 * 1024;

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
