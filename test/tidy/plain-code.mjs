/** Rules for oxlint that keep code readable, and open to the compiler's checks. */

function withoutCasts(node) {
  const isCast = node?.type === 'TSAsExpression' || node?.type === 'TSSatisfiesExpression';
  return isCast ? withoutCasts(node.expression) : node;
}

const noPacking = {
  create: (context) => ({
    SpreadElement(node) {
      const { type } = withoutCasts(node.argument);
      if (type === 'ObjectExpression' || type === 'ArrayExpression')
        context.report({ node, message: 'A spread hides misspelt properties. Write the items directly.' });
    },
    VariableDeclarator(node) {
      const value = withoutCasts(node.init);
      if (node.id.type !== 'ArrayPattern' || value?.type !== 'ArrayExpression') return;
      if (value.elements.every((element) => element?.type !== 'SpreadElement'))
        context.report({ node, message: 'Declare each variable separately.' });
    },
  }),
};

/** Also named `body`: a declaration's shape, and the unchecked JSON of an HTTP request. */
const OTHER_BODIES = /\b(Shape|unknown)\b/;

const noBodyCast = {
  create: (context) => ({
    TSAsExpression(node) {
      const value = withoutCasts(node);
      if ((value.property ?? value).name !== 'body') return;
      if (!OTHER_BODIES.test(context.sourceCode.getText(node.typeAnnotation)))
        context.report({
          node,
          message: "A body gets its type from the message's kind. Compare the kind instead.",
        });
    },
  }),
};

export default {
  meta: { name: 'plain-code' },
  rules: { 'no-packing': noPacking, 'no-body-cast': noBodyCast },
};
