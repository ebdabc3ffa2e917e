/** A field cannot become a variable, or a text is not in `.env` format. The message contains no value. */
export class FormatError extends Error {}
