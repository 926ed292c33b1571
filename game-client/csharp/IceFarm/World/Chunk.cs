using System.Collections.Generic;
using System.Linq;

namespace IceFarm
{
    /// <summary>The known fields of one chunk.</summary>
    internal sealed class Chunk
    {
        /// <summary>The fields that an answer has shown before any frame did, each with the answer's position.</summary>
        private readonly Dictionary<Place, LogPosition> _ahead = new();

        public Dictionary<Place, Field> Fields { get; } = new();

        /// <summary>The position of the last frame. The next gateway continues from there.</summary>
        public LogPosition CompleteTo { get; private set; }

        /// <summary>Takes a frame in, and returns the fields that are news.</summary>
        public List<Field> Apply(IEnumerable<Field> fields, LogPosition position, bool isWhole)
        {
            CompleteTo = position;
            _ahead.RemoveWhere(place => position.Includes(_ahead[place]));

            // A replica that lags must not take back what the player has just been told.
            if (isWhole) Fields.RemoveWhere(place => !_ahead.ContainsKey(place));
            return fields.Where(Update).ToList();
        }

        /// <summary>Takes in the field of an answer, and returns whether it is news.</summary>
        public bool Learn(Field field, LogPosition position)
        {
            var isNews = Update(field);
            if (isNews) _ahead[field.Place] = position;
            return isNews;
        }

        private bool Update(Field field)
        {
            var isNews = field.Version > (Fields.GetValueOrDefault(field.Place)?.Version ?? 0);
            if (isNews) Fields[field.Place] = field;
            return isNews;
        }
    }
}
